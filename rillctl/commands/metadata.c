/*
 * metadata - rillctl metadata.
 *
 * Metadata is handled as text, so that members that are not changed keep their
 * bytes.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sysexits.h>

#include "lib/alloc.h"
#include "lib/guid.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/node_client/refusal.h"
#include "lib/terminal/input_file.h"
#include "lib/terminal/text.h"
#include "rillctl/client/remote.h"
#include "rillctl/commands/commands.h"
#include "rillctl/options/args.h"
#include "rillctl/options/settings.h"

#define METADATA    "/streams/*/metadata"
#define HEADER_SIZE 60
#define TIMEOUT_MS  10000
#define ANY_VERSION (-2)

/* need_be false: a stream that does not exist yet has empty metadata. */
static int
fetch_metadata(
    struct ctl_remote *r, struct json_value *metadata, bool must_exist)
{
	struct slice text;
	int status;

	r->tolerated[0] = must_exist ? 0 : 404;
	status = ctl_remote_get(r, METADATA);
	text = slice_trim(buf_slice(&r->text));
	if (!must_exist && r->call.status == 404 && status == EX_NOINPUT)
		status = EX_OK;
	if (status != EX_OK ||
	    json_parse(metadata, text.n == 0 ? slice_str("{}") : text, NULL))
		return status;
	return ctl_text_fail(EX_DATAERR,
	    "the metadata of %s is not valid JSON; use \"metadata replace\"",
	    r->args->subject);
}

/* Valid JSON has tabs and line ends only between its tokens. */
static void
add_on_one_line(struct buf *out, struct slice json)
{
	bool is_indentation = false;
	size_t i;

	for (i = 0; i < json.n; i++) {
		is_indentation = (unsigned char)json.p[i] < ' ' ||
				 (is_indentation && json.p[i] == ' ');
		if (!is_indentation)
			buf_add_char(out, json.p[i]);
	}
}

int
ctl_metadata_show(struct ctl_remote *r)
{
	struct json_value metadata;
	struct buf text = {0};
	int status = fetch_metadata(r, &metadata, true);

	if (status != EX_OK)
		return status;
	(r->args->json ? add_on_one_line : json_indent)(&text, metadata.text);
	if (buf_failed(&text))
		status = ctl_text_fail(EX_OSERR, "out of memory");
	else if (r->args->json)
		ctl_text_print_json(buf_slice(&text));
	else
		ctl_text_print_lines(stdout, buf_slice(&text));
	buf_fini(&text);
	return status;
}

/* An index shows built-in metadata as event 0 until some is stored. */
static bool
was_built_in(struct ctl_remote *r, int64_t expected)
{
	const char *current = ctl_http_header(r->http, "ES-CurrentVersion");

	return r->call.status == 400 && expected == 0 && current != NULL &&
	       strcmp(current, "-1") == 0;
}

/* Every try has the same id, so it is written once. */
static int
post_metadata(struct ctl_remote *r, struct slice text, int64_t expected)
{
	char id[GUID_TEXT_LEN + 1], id_header[HEADER_SIZE],
	    version[HEADER_SIZE];
	struct guid guid;

	guid_random(&guid);
	guid_print(id, &guid);
	snprintf(id_header, sizeof(id_header), "ES-EventId: %s", id);
	snprintf(
	    version, sizeof(version), "ES-ExpectedVersion: %" PRId64, expected);
	r->headers[0] = "Content-Type: application/json";
	r->headers[1] = id_header;
	r->headers[2] = version;
	r->accept = "";
	r->timeout_ms = TIMEOUT_MS;
	r->tolerated[0] = 400;
	return ctl_remote_send(r, "POST", METADATA, text);
}

static int
store_metadata(struct ctl_remote *r, struct slice text, int64_t expected)
{
	int status = post_metadata(r, text, expected);

	if (was_built_in(r, expected))
		status = post_metadata(r, text, -1);
	if (status == EX_CANTCREAT)
		ctl_text_fail(0,
		    "the metadata of %s has just been changed by someone else; "
		    "nothing was written, so try again",
		    r->args->subject);
	else if (r->call.status == 400)
		ctl_refusal_report(&r->call, r->args->subject);
	return status;
}

static struct slice
name_in(const char *word)
{
	return slice(word, strcspn(word, "="));
}

/*
 * Names without $ are the user's own, but maxCount=3 was surely meant to set a
 * limit, and would have no effect.
 */
static bool
check_member(const char *word)
{
	struct slice name = name_in(word);
	bool is_known = false, lacks_sign = false;
	const char *known;
	char *typed;
	size_t i;

	if (name.n == 0 || word[name.n] == '\0')
		return ctl_text_fail(false,
		    "expected NAME=VALUE, not \"%s\"; a name that starts with "
		    "$ needs single quotes in the shell, as in '$maxCount=10'",
		    word);
	typed = xstrndup(name.p, name.n);
	for (i = 0; (known = ctl_settings_of_stream(i)) != NULL; i++) {
		is_known = is_known || strcmp(typed, known) == 0;
		lacks_sign = lacks_sign || strcasecmp(typed, known + 1) == 0;
	}
	is_known = is_known || (word[0] != '$' && !lacks_sign);
	if (!is_known)
		ctl_settings_refuse(typed, ctl_settings_of_stream);
	free(typed);
	return is_known;
}

static bool
check_value(const char *word)
{
	struct slice text = slice_str(strchr(word, '=') + 1);
	struct json_value unused;

	if (!json_utf8_valid(slice_str(word)))
		return ctl_text_fail(
		    false, "the arguments must be valid UTF-8");
	return json_parse(&unused, text, NULL) ||
	       !(slice_starts(text, "{") || slice_starts(text, "[")) ||
	       ctl_text_fail(false,
		   "the value of %.*s is not valid JSON; put single quotes "
		   "around it in the shell",
		   (int)name_in(word).n, word);
}

/* Whether one of the arguments names this member. */
static bool
is_named(struct slice name, bool is_escaped, char *const *words)
{
	for (; *words != NULL; words++)
		if (is_escaped ? json_says(name, name_in(*words))
			       : slice_eq(name, name_in(*words)))
			return true;
	return false;
}

/* null removes a member; of several values for one name the last counts. */
static void
merge_members(struct buf *out, struct json_value old, char *const *words)
{
	struct json_value value;
	struct json_iter it;
	struct slice name, text;

	buf_add_char(out, '{');
	for (json_iter_init(&it, old); json_iter_member(&it, &name, &value);) {
		if (is_named(name, true, words))
			continue;
		buf_add_str(out, out->n > 1 ? ",\"" : "\"");
		buf_add_slice(out, name);
		buf_add_str(out, "\":");
		buf_add_slice(out, value.text);
	}
	for (; *words != NULL; words++) {
		name = name_in(*words);
		text = slice_str(*words + name.n + 1);
		if (slice_is(text, "null") || is_named(name, false, words + 1))
			continue;
		buf_add_str(out, out->n > 1 ? "," : "");
		json_quote(out, name);
		buf_add_char(out, ':');
		if (json_parse(&value, text, NULL))
			buf_add_slice(out, value.text);
		else
			json_quote(out, text);
	}
	buf_add_char(out, '}');
}

/* Its ETag starts with the number of the metadata event, if there is one. */
static int64_t
version_of_metadata(struct ctl_http *http)
{
	const char *tag = ctl_http_header(http, "ETag");
	const char *quote = tag == NULL ? NULL : strchr(tag, '"');

	return quote == NULL ? -1 : strtoll(quote + 1, NULL, 10);
}

int
ctl_metadata_set(struct ctl_remote *r)
{
	char *const *words = r->args->words + 1;
	struct json_value old;
	struct buf text = {0};
	int status;
	size_t i;

	for (i = 0; words[i] != NULL; i++)
		if (!check_member(words[i]) || !check_value(words[i]))
			return EX_DATAERR;
	if ((status = fetch_metadata(r, &old, false)) != EX_OK)
		return status;
	merge_members(&text, old, words);
	status = buf_failed(&text) ? ctl_text_fail(EX_OSERR, "out of memory")
				   : store_metadata(r, buf_slice(&text),
					 version_of_metadata(r->http));
	buf_fini(&text);
	return status;
}

static int
replace_with(struct ctl_remote *r, struct slice text, const char *name)
{
	struct json_value metadata;
	struct json_fault error;
	struct line_column at;

	if (!json_parse(&metadata, text, &error)) {
		at = line_column_of(text, error.at);
		return ctl_text_fail(EX_DATAERR, "%s, line %zu, column %zu: %s",
		    name, at.line, at.column, json_syntax_error(text, &error));
	}
	if (metadata.kind != JSON_KIND_OBJECT)
		return ctl_text_fail(
		    EX_DATAERR, "%s must contain a JSON object", name);
	return store_metadata(r, metadata.text, ANY_VERSION);
}

int
ctl_metadata_replace(struct ctl_remote *r)
{
	const char *path = r->args->words[1];
	struct buf text = {0};
	int status = ctl_input_read_text(&text, path);

	if (status == EX_OK && !buf_failed(&text))
		status =
		    replace_with(r, buf_slice(&text), ctl_input_name(path));
	buf_fini(&text);
	return status;
}
