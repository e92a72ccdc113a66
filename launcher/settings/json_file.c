#include "config.h"

#include <glob.h>
#include <strings.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/json_file.h"
#include "lib/encoding.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"

/* Later ones win. */
#define FOLDERS "/{opt,etc}/{eventstore,kurrentdb}/"

#define BLANKS     " \t\r\n"
#define MAX_VALUES 10000

struct json_file {
	struct overrides *overrides;
	const char *path;
	bool is_in_config; /* there, a setting needs no root section */
	struct slice text;
	int values;
};

static size_t
line_at(const struct json_file *f, const char *at)
{
	return line_column_of(f->text, (size_t)(at - f->text.p)).line;
}

/* Returns what follows the string that begins at p, or else the byte. */
static char *
skip_token(char *p)
{
	if (*p++ != '"')
		return p;
	while (*p != '\0' && *p != '"')
		p += p[0] == '\\' && p[1] != '\0' ? 2 : 1;
	return p + (*p == '"');
}

/* Of the comment that begins at p; 0: none does. */
static size_t
comment_length(const struct json_file *f, const char *p)
{
	const char *end;

	if (p[0] != '/' || (p[1] != '/' && p[1] != '*'))
		return 0;
	if (p[1] == '/')
		return strcspn(p, "\r\n");
	if ((end = strstr(p + 2, "*/")) == NULL)
		console_die("%s:%zu: the comment is not closed", f->path,
		    line_at(f, p));
	return (size_t)(end - p) + 2;
}

/* Blanks take their place, so that line numbers stay the same. */
static void
blank_comments(const struct json_file *f, char *p)
{
	size_t i, n;

	for (; *p != '\0'; p = skip_token(p))
		for (i = 0, n = comment_length(f, p); i < n; i++)
			if (p[i] != '\n' && p[i] != '\r')
				p[i] = ' ';
}

static void
blank_trailing_commas(char *p)
{
	const char *next;

	for (; *p != '\0'; p = skip_token(p)) {
		if (*p != ',')
			continue;
		next = p + 1 + strspn(p + 1, BLANKS);
		if (*next == '}' || *next == ']')
			*p = ' ';
	}
}

/* Frees the buffer.  NULL: its text has a NUL. */
static char *
move_to_arena(struct buf *b)
{
	char *text = arena_printf("%.*s", (int)b->n, b->n > 0 ? b->p : "");

	if (strlen(text) != b->n)
		text = NULL;
	buf_fini(b);
	return text;
}

static const char *
value_text(const struct json_file *f, struct json_value v)
{
	struct buf b = {0};
	const char *text;

	if (v.kind == JSON_KIND_STRING)
		json_unescape(&b, v.text);
	else if (v.kind != JSON_KIND_NULL)
		buf_add_slice(&b, v.text);
	if (buf_failed(&b))
		console_die("cannot read %s: out of memory", f->path);
	text = move_to_arena(&b);
	if (v.kind == JSON_KIND_ARRAY || v.kind == JSON_KIND_OBJECT ||
	    text == NULL || strlen(text) > OVERRIDES_MAX_TEXT)
		console_die("%s:%zu: expected text of at most %d bytes",
		    f->path, line_at(f, v.text.p), OVERRIDES_MAX_TEXT);
	return text;
}

/* Unknown names outside the root section and Kestrel's are not reported. */
static void
add_setting(const struct json_file *f, const char *name, struct json_value v)
{
	struct override o = {FROM_OTHER_JSON,
	    .name = setting_table_strip_root(name), .value = "unread"};
	const struct setting *row = setting_table_find(o.name).row;
	bool acts = row != NULL && row->kind != SETTING_IGNORED;
	bool is_kestrels = strncasecmp(name, "Kestrel:", 8) == 0;

	if (o.name == name && !is_kestrels && (!acts || !f->is_in_config))
		return;
	if (f->is_in_config && strncasecmp(name, "KurrentDB:", 10) == 0)
		o.source = FROM_JSON_FILE;
	o.label =
	    arena_printf("%s:%zu: %s", f->path, line_at(f, v.text.p), o.name);
	if (acts)
		o.value = value_text(f, v);
	overrides_add(f->overrides, o);
}

static const char *
member_name(const struct json_file *f, const char *section, struct slice raw)
{
	const struct json_value quoted = {
	    JSON_KIND_STRING, slice(raw.p - 1, raw.n + 2)};

	return arena_printf("%.200s%s%.200s", section,
	    *section != '\0' ? ":" : "", value_text(f, quoted));
}

/* json_parse() has limited the depth. */
static void
add_value(struct json_file *f, const char *name, struct json_value v)
{
	const struct setting *row =
	    setting_table_find(setting_table_strip_root(name)).row;
	const bool is_list = row != NULL && row->kind == SETTING_LIST;
	struct json_value inner;
	struct json_iter it;
	struct slice raw;
	int i = 0;

	if (++f->values > MAX_VALUES)
		console_die("%s has too many settings", f->path);
	json_iter_init(&it, v);
	if (v.kind == JSON_KIND_OBJECT && (row == NULL || is_list))
		while (json_iter_member(&it, &raw, &inner))
			add_value(f, member_name(f, name, raw), inner);
	else if (v.kind == JSON_KIND_ARRAY && is_list)
		while (json_iter_next(&it, &inner))
			add_value(f, arena_printf("%s:%d", name, i++), inner);
	else
		add_setting(f, name, v);
}

static char *
read_as_utf8(const struct json_file *f)
{
	const struct slice bytes = arena_read_file(f->path);
	const enum encoding encoding = encoding_of(bytes);
	struct buf b = {0};
	char *text;

	if (encoding == ENCODING_UTF8)
		buf_add_slice(&b, bytes);
	else if (encoding <= ENCODING_UTF16_BE)
		encoding_add_utf16(&b, bytes, encoding);
	else
		console_die("%s: %s", f->path, encoding_why(encoding));
	if (buf_failed(&b))
		console_die("cannot read %s: out of memory", f->path);
	if ((text = move_to_arena(&b)) == NULL)
		console_die("%s has a NUL byte; save it as UTF-8", f->path);
	return text;
}

static void
add_json_file(struct overrides *all, const char *path, bool is_in_config)
{
	struct json_file f = {all, path, .is_in_config = is_in_config};
	char *text = read_as_utf8(&f);
	struct json_fault error;
	struct json_value root;

	f.text = encoding_skip_bom(slice_str(text));
	blank_comments(&f, text);
	blank_trailing_commas(text);
	if (strspn(f.text.p, BLANKS) == f.text.n)
		return;
	if (!json_parse(&root, f.text, &error))
		console_die("%s:%zu: invalid JSON: %s", path,
		    line_at(&f, f.text.p + error.at),
		    json_syntax_error(f.text, &error));
	if (root.kind != JSON_KIND_OBJECT)
		console_die(
		    "%s: expected an object, as in {\"KurrentDB\": {}}", path);
	add_value(&f, "", root);
}

/* Outside config/, a file hides those of its name in earlier folders. */
static void
add_matches(struct overrides *all, const char *pattern, bool is_in_config)
{
	glob_t found;
	size_t i;

	if (glob(pattern, GLOB_BRACE, NULL, &found) != 0)
		return;
	for (i = is_in_config ? 0 : found.gl_pathc - 1; i < found.gl_pathc; i++)
		add_json_file(all, found.gl_pathv[i], is_in_config);
	globfree(&found);
}

void
json_file_read_all(struct overrides *all)
{
	add_matches(all, FOLDERS "kestrelsettings.json", false);
	add_matches(all, FOLDERS "logconfig.json", false);
	add_matches(all, FOLDERS "config/*.json", true);
}
