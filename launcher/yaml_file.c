#include "config.h"

#include <glob.h>
#include <strings.h>
#include <unistd.h>
#include <yaml.h>

#include "launcher/arena.h"
#include "launcher/console.h"
#include "launcher/overrides.h"
#include "launcher/yaml_file.h"
#include "store/base/encoding.h"

/* Aliases can make a small document endless. */
#define MAX_DEPTH 8
#define MAX_NODES 10000
#define MAX_TEXT  4096

struct yaml_file {
	struct overrides *overrides;
	enum override_source source;
	const char *path;
	const char *hint; /* at a likely cause of a syntax error */
	yaml_document_t document;
	int visited, depth;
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
	    node->data.scalar.length > MAX_TEXT ||
	    strlen(text) != node->data.scalar.length)
		console_die("%s:%zu: expected text of at most %d bytes",
		    f->path, node->start_mark.line + 1, MAX_TEXT);
	if (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
	    (strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0))
		return "";
	return arena_printf("%s", text);
}

/* As a variable would have them: with commas. */
static const char *
join_items(struct yaml_file *f, const yaml_node_t *list)
{
	const yaml_node_item_t *item = list->data.sequence.items.start;
	const char *joined = "";

	for (; item < list->data.sequence.items.top; item++) {
		joined =
		    arena_printf("%s%s%s", joined, *joined != '\0' ? "," : "",
			scalar_text(f, visit_node(f, *item)));
		if (strlen(joined) > MAX_TEXT)
			console_die("%s:%zu: the list is longer than %d bytes",
			    f->path, list->start_mark.line + 1, MAX_TEXT);
	}
	return joined;
}

/* JSON files are shared with .NET, and have these settings in one section. */
static void
add_leaf(struct yaml_file *f, const char *name, const yaml_node_t *node)
{
	struct override o = {f->source, .name = name, .value = "unread"};

	if (strncasecmp(name, "KurrentDB:", 10) == 0 ||
	    strncasecmp(name, "EventStore:", 11) == 0)
		o.name += strcspn(name, ":") + 1;
	else if (f->source == FROM_JSON_FILE)
		return;
	o.label = arena_printf(
	    "%s:%zu: %s", f->path, node->start_mark.line + 1, o.name);
	if (setting_table_find(o.name).row != NULL)
		o.value = node->type == YAML_SEQUENCE_NODE
			      ? join_items(f, node)
			      : scalar_text(f, node);
	overrides_add(f->overrides, o);
}

static void
add_mapping(struct yaml_file *f, const char *section, const yaml_node_t *map)
{
	const yaml_node_pair_t *pair = map->data.mapping.pairs.start;
	const yaml_node_t *value;
	const char *name;

	f->depth++;
	for (; pair < map->data.mapping.pairs.top; pair++) {
		name = arena_printf("%s%.200s", section,
		    scalar_text(f, visit_node(f, pair->key)));
		value = visit_node(f, pair->value);
		if (value->type == YAML_MAPPING_NODE &&
		    setting_table_find(name).row == NULL)
			add_mapping(f, arena_printf("%s:", name), value);
		else
			add_leaf(f, name, value);
	}
	f->depth--;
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
	if (has_root && root->type == YAML_MAPPING_NODE)
		add_mapping(f, "", root);
	else if (has_root && (root->type != YAML_SCALAR_NODE ||
				 root->data.scalar.length > 0))
		console_die(
		    "%s:%zu: expected lines of the form \"Name: value\"",
		    f->path, root->start_mark.line + 1);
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
add_file(struct overrides *all, const char *path, enum override_source source)
{
	struct yaml_file f = {.overrides = all, .source = source, .path = path};
	struct slice text = arena_read_file(path);
	yaml_parser_t parser;

	f.hint = find_hint(text.p);
	if (encoding_of(text) > ENCODING_UTF16_BE)
		console_die("%s: %s", path, encoding_why(encoding_of(text)));
	if (!yaml_parser_initialize(&parser))
		console_die("cannot read %s: out of memory", path);
	yaml_parser_set_input_string(
	    &parser, (const unsigned char *)text.p, text.n);
	while (add_document(&f, &parser))
		continue;
	yaml_parser_delete(&parser);
}

void
yaml_file_read_all(struct overrides *all)
{
	static const char *const defaults[] = {"/etc/kurrentdb/kurrentdb.conf",
	    "/etc/eventstore/eventstore.conf", NULL};
	const char *path = overrides_text(all, "Config", NULL);
	glob_t found;
	size_t i;

	for (i = 0; path == NULL && defaults[i] != NULL; i++)
		if (access(defaults[i], F_OK) == 0)
			path = defaults[i];
	if (path != NULL)
		add_file(all, path, FROM_YAML_FILE);
	if (glob("/{opt,etc}/{eventstore,kurrentdb}/config/*.json", GLOB_BRACE,
		NULL, &found) != 0)
		return;
	for (i = 0; i < found.gl_pathc; i++)
		add_file(all, found.gl_pathv[i], FROM_JSON_FILE);
	globfree(&found);
}
