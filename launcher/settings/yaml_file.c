#include "config.h"

#include <strings.h>
#include <unistd.h>
#include <yaml.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/settings/env_overrides.h"
#include "launcher/settings/yaml_file.h"
#include "lib/encoding.h"

/* Aliases can make a small document endless. */
#define MAX_DEPTH 16
#define MAX_NODES 10000

#define MAX_TOKENS (2 * MAX_NODES)

struct yaml_file {
	struct overrides *overrides;
	const char *path;
	const char *prefix; /* of the names that are wanted */
	const char *hint;   /* at a likely cause of a syntax error */
	yaml_document_t document;
	int visited, depth;
	bool has_settings; /* an earlier document had */
};

static const yaml_node_t *
visit_node(struct yaml_file *f, int index)
{
	if (++f->visited > MAX_NODES || f->depth > MAX_DEPTH)
		console_die(
		    "%s has too many settings, or nests them too deeply",
		    f->path);
	return yaml_document_get_node(&f->document, index);
}

static const char *
scalar_text(const struct yaml_file *f, const yaml_node_t *node)
{
	const char *text = (const char *)node->data.scalar.value;

	if (node->type != YAML_SCALAR_NODE ||
	    node->data.scalar.length > OVERRIDES_MAX_TEXT ||
	    strlen(text) != node->data.scalar.length)
		console_die("%s:%zu: expected text of at most %d bytes",
		    f->path, node->start_mark.line + 1, OVERRIDES_MAX_TEXT);
	if (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
	    (strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0))
		return "";
	return arena_printf("%s", text);
}

/* Rill once read all documents, so a later one may say where the events are. */
static void
check_ignored(const struct yaml_file *f, const struct override *o,
    const yaml_node_t *node)
{
	const struct setting *row = setting_table_find(o->name).row;
	const bool is_db = row == setting_table_find("Db").row;
	const struct override *used;
	const char *value;

	if (!is_db && row != setting_table_find("MemDb").row)
		return;
	used = overrides_get(f->overrides, o->name);
	value = scalar_text(f, node);
	if (used != NULL &&
	    (used->source > FROM_YAML_FILE || strcmp(used->value, value) == 0))
		return;
	if (is_db ? access(value, F_OK) == 0
		  : strcasecmp(value, "false") == 0 &&
			overrides_bool(f->overrides, "MemDb", false))
		console_die(
		    "%s=%s is not in the first document, so the node might "
		    "start without its events; move it there, or remove it",
		    o->label, value);
}

static void
add_leaf(struct yaml_file *f, const char *name, const yaml_node_t *node)
{
	struct override o = {FROM_YAML_FILE,
	    .name = setting_table_strip_root(name), .value = "unread"};
	const struct setting *row = setting_table_find(o.name).row;

	if (strncasecmp(o.name, f->prefix, strlen(f->prefix)) != 0)
		return;
	o.label = arena_printf(
	    "%s:%zu: %s", f->path, node->start_mark.line + 1, o.name);
	if (f->has_settings) {
		check_ignored(f, &o, node);
		return;
	}
	if (row != NULL &&
	    (row->kind != SETTING_IGNORED || node->type == YAML_SCALAR_NODE))
		o.value = scalar_text(f, node);
	overrides_add(f->overrides, o);
}

static void
add_items(struct yaml_file *f, const char *name, const yaml_node_t *list)
{
	const yaml_node_item_t *items = list->data.sequence.items.start;
	size_t i;

	for (i = 0; items + i < list->data.sequence.items.top; i++)
		add_leaf(f, arena_printf("%s:%zu", name, i),
		    visit_node(f, items[i]));
}

static void
add_mapping(struct yaml_file *f, const char *section, const yaml_node_t *map)
{
	const yaml_node_pair_t *pair = map->data.mapping.pairs.start;
	const struct setting *row;
	const yaml_node_t *value;
	const char *name;
	bool is_list;

	f->depth++;
	for (; pair < map->data.mapping.pairs.top; pair++) {
		name = arena_printf("%s%.200s", section,
		    scalar_text(f, visit_node(f, pair->key)));
		value = visit_node(f, pair->value);
		row = setting_table_find(setting_table_strip_root(name)).row;
		is_list = row != NULL && row->kind == SETTING_LIST;
		if (value->type == YAML_MAPPING_NODE &&
		    (row == NULL || is_list))
			add_mapping(f, arena_printf("%s:", name), value);
		else if (value->type == YAML_SEQUENCE_NODE && is_list)
			add_items(f, name, value);
		else
			add_leaf(f, name, value);
	}
	f->depth--;
}

static void
add_root(struct yaml_file *f, const yaml_node_t *root)
{
	const size_t line = root->start_mark.line + 1;

	if (root->type == YAML_SCALAR_NODE && root->data.scalar.length == 0)
		return;
	if (f->has_settings)
		console_warn("WARNING: %s:%zu: this document is ignored, since "
			     "KurrentDB reads only the first; to use it, "
			     "remove the --- before it",
		    f->path, line);
	if (root->type == YAML_MAPPING_NODE)
		add_mapping(f, "", root);
	else if (!f->has_settings)
		console_die(
		    "%s:%zu: expected lines of the form \"Name: value\"",
		    f->path, line);
	f->has_settings = true;
}

/* False: the file has no more. */
static bool
add_document(struct yaml_file *f, yaml_parser_t *parser)
{
	const yaml_node_t *root;
	bool has_root;

	if (!yaml_parser_load(parser, &f->document)) {
		if (parser->error == YAML_READER_ERROR)
			console_die("%s: byte %zu: %s; save the file as UTF-8",
			    f->path, parser->problem_offset, parser->problem);
		console_die("%s:%zu: invalid YAML: %s%s", f->path,
		    parser->problem_mark.line + 1, parser->problem, f->hint);
	}
	root = yaml_document_get_root_node(&f->document);
	has_root = root != NULL;
	if (has_root)
		add_root(f, root);
	yaml_document_delete(&f->document);
	return has_root;
}

static const char *
find_hint(const char *text)
{
	if (strstr(text, "\n\t") != NULL)
		return "; indent with spaces, not tabs";
	if (strstr(text, "\xc2\xa0") != NULL)
		return "; the file has a non-breaking space";
	return strstr(text, "```") != NULL ? "; remove Markdown's ```" : "";
}

static void
begin_parser(yaml_parser_t *parser, const char *path, struct slice text)
{
	if (!yaml_parser_initialize(parser))
		console_die("cannot read %s: out of memory", path);
	yaml_parser_set_input_string(
	    parser, (const unsigned char *)text.p, text.n);
}

static int
depth_after(int depth, yaml_token_type_t token)
{
	if (token == YAML_BLOCK_SEQUENCE_START_TOKEN ||
	    token == YAML_BLOCK_MAPPING_START_TOKEN ||
	    token == YAML_FLOW_SEQUENCE_START_TOKEN ||
	    token == YAML_FLOW_MAPPING_START_TOKEN)
		return depth + 1;
	if (token == YAML_BLOCK_END_TOKEN ||
	    token == YAML_FLOW_SEQUENCE_END_TOKEN ||
	    token == YAML_FLOW_MAPPING_END_TOKEN)
		return depth > 0 ? depth - 1 : 0;
	return depth;
}

/*
 * libyaml has no limits, and its time is quadratic in the depth and in the
 * number of anchors and directives.  Syntax errors are left to the loader.
 */
static void
check_limits(const char *path, struct slice text)
{
	int depth = 0, tokens = 0;
	yaml_parser_t parser;
	yaml_token_t token;

	begin_parser(&parser, path, text);
	while (
	    yaml_parser_scan(&parser, &token) && token.type != YAML_NO_TOKEN) {
		if ((depth = depth_after(depth, token.type)) > MAX_DEPTH)
			console_die("%s:%zu: nested more than %d levels deep",
			    path, token.start_mark.line + 1, MAX_DEPTH);
		if (++tokens > MAX_TOKENS)
			console_die("%s has too many settings", path);
		yaml_token_delete(&token);
	}
	yaml_parser_delete(&parser);
}

void
yaml_file_read_section(
    struct overrides *all, const char *path, const char *prefix)
{
	struct yaml_file f = {.overrides = all, .path = path, .prefix = prefix};
	struct slice text = arena_read_file(path);
	yaml_parser_t parser;

	f.hint = find_hint(text.p);
	if (encoding_of(text) > ENCODING_UTF16_BE)
		console_die("%s: %s", path, encoding_why(encoding_of(text)));
	check_limits(path, text);
	begin_parser(&parser, path, text);
	while (add_document(&f, &parser))
		continue;
	yaml_parser_delete(&parser);
}

void
yaml_file_read(struct overrides *all)
{
	static const char *const defaults[] = {"/etc/kurrentdb/kurrentdb.conf",
	    "/etc/eventstore/eventstore.conf", NULL};
	const char *path = overrides_text(all, "Config", NULL);
	size_t i;

	for (i = 0; path == NULL && defaults[i] != NULL; i++)
		if (access(defaults[i], F_OK) == 0)
			path = defaults[i];
	if (path != NULL)
		yaml_file_read_section(all, path, "");
}
