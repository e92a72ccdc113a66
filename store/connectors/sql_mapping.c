#include "config.h"

#include <ctype.h>
#include <strings.h>

#include "lib/array_size.h"
#include "lib/encoding.h"
#include "lib/json/base64.h"
#include "lib/json/object.h"
#include "store/connectors/settings.h"
#include "store/connectors/sql_mapping.h"

#define MAX_PARAMETERS 1000 /* of a statement */

struct sql_reader {
	const char *p;
	json_t *types;
	json_t *statements; /* of the current section */
	bool is_setup;
	struct buf text; /* of the current statement */
	json_t *parameters;
	char *why;
};

static size_t
word_length(const char *p)
{
	size_t n = 0;

	while (isalnum((unsigned char)p[n]) || p[n] == '_' ||
	       (unsigned char)p[n] >= 0x80)
		n++;
	return n;
}

/* This and the next two return the end of a token; NULL: it is not closed. */
static const char *
skip_quoted(const char *p, bool has_escapes)
{
	const char quote = *p++;

	for (; *p != '\0' && (*p != quote || p[1] == quote); p++)
		if (*p == quote || (has_escapes && *p == '\\' && p[1] != '\0'))
			p++;
	return *p == quote ? p + 1 : NULL;
}

static const char *
skip_comment(const char *p)
{
	int depth = 0, step;

	do {
		if (*p == '\0')
			return NULL;
		step = (strncmp(p, "/*", 2) == 0) - (strncmp(p, "*/", 2) == 0);
		depth += step;
		p += step != 0 ? 2 : 1;
	} while (depth > 0);
	return p;
}

static const char *
skip_token(const char *p)
{
	const size_t tag = *p == '$' ? word_length(p + 1) + 2 : 0;
	const char *end;

	if (strncmp(p, "--", 2) == 0)
		return p + strcspn(p, "\r\n");
	if (strncmp(p, "/*", 2) == 0)
		return skip_comment(p);
	if (strncasecmp(p, "e'", 2) == 0)
		return skip_quoted(p + 1, true);
	if (*p == '\'' || *p == '"')
		return skip_quoted(p, false);
	if (tag > 0 && p[tag - 1] == '$') {
		for (end = p + tag; strncmp(end, p, tag) != 0; end++)
			if (*end == '\0')
				return NULL;
		return end + tag;
	}
	if (strncmp(p, "@@", 2) == 0)
		return p + 2;
	return word_length(p) > 0 ? p + word_length(p) : p + 1;
}

/* These would separate the rows from their checkpoint, or wait for input. */
static bool
check_command(struct sql_reader *r)
{
	static const char *const banned[] = {"ABORT", "BEGIN", "COMMIT", "COPY",
	    "END", "PREPARE", "ROLLBACK", "START"};
	const size_t n = word_length(r->p);
	size_t i;

	for (i = 0; i < ARRAY_SIZE(banned); i++)
		if (strlen(banned[i]) == n &&
		    strncasecmp(r->p, banned[i], n) == 0)
			return connector_refuse(r->why,
			    "The SQL cannot use %s: the connector runs it in a "
			    "transaction of its own.",
			    banned[i]);
	return true;
}

static bool
end_statement(struct sql_reader *r)
{
	if (buf_failed(&r->text) ||
	    (r->text.n > 0 &&
		json_array_append_new(r->statements,
		    json_pack("{ss% so}", "text", r->text.p, r->text.n,
			"parameters", json_copy(r->parameters))) != 0))
		return connector_refuse(r->why, "The server is out of memory.");
	buf_reset(&r->text);
	json_array_clear(r->parameters);
	return true;
}

static bool
begin_section(struct sql_reader *r, struct slice type)
{
	if (!end_statement(r))
		return false;
	if (type.n == 0)
		return connector_refuse(r->why,
		    "A section of the SQL does not name its event type.");
	if (json_object_getn(r->types, type.p, type.n) != NULL)
		return connector_refuse(r->why,
		    "The event type \"%.*s\" is mapped twice.", (int)type.n,
		    type.p);
	json_object_setn_new(r->types, type.p, type.n, json_array());
	r->statements = json_object_getn(r->types, type.p, type.n);
	r->is_setup = false;
	return true;
}

static bool
is_built_in(struct slice name)
{
	static const char *const names[] = {"$stream", "$key", "$number",
	    "$position", "$type", "$id", "$created", "$data", "$metadata"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		if (slice_is(name, names[i]))
			return true;
	return slice_starts(name, "$data.") || slice_starts(name, "$metadata.");
}

/* Of a word that may start with $; 0: there is none. */
static size_t
step_length(const char *p)
{
	const size_t sign = *p == '$', n = word_length(p + sign);

	return n > 0 ? sign + n : 0;
}

static bool
read_parameter(struct sql_reader *r)
{
	struct slice name = slice(r->p + 1, step_length(r->p + 1));

	while (name.p[name.n] == '.' && step_length(name.p + name.n + 1) > 0)
		name.n += 1 + step_length(name.p + name.n + 1);
	r->p = name.p + name.n;
	if (r->is_setup)
		return connector_refuse(r->why,
		    "@%.*s needs a line such as \"-- on: order-placed\" before "
		    "its statement.",
		    (int)name.n, name.p);
	if (name.p[0] == '$' && !is_built_in(name))
		return connector_refuse(r->why,
		    "There is no parameter @%.*s. Use @$stream, @$key, "
		    "@$number, @$position, @$type, @$id, @$created, @$data or "
		    "@$metadata.",
		    (int)name.n, name.p);
	if (json_array_size(r->parameters) == MAX_PARAMETERS ||
	    json_array_append_new(
		r->parameters, json_stringn(name.p, name.n)) != 0)
		return connector_refuse(r->why,
		    "A statement can have at most %d parameters.",
		    MAX_PARAMETERS);
	buf_printf(&r->text, " $%zu", json_array_size(r->parameters));
	return true;
}

static bool
read_token(struct sql_reader *r)
{
	const char *end = skip_token(r->p);
	struct slice token, comment;
	bool is_blank;

	if (end == NULL)
		return connector_refuse(r->why,
		    "The SQL has a quote or a comment that is not closed: "
		    "%.40s",
		    r->p);
	if (*r->p == '@' && step_length(r->p + 1) > 0)
		return read_parameter(r);
	if (r->text.n == 0 && !check_command(r))
		return false;
	token = slice(r->p, (size_t)(end - r->p));
	r->p = end;
	if (slice_is(token, ";"))
		return end_statement(r);
	is_blank = slice_is_blank_at(token, 0) || slice_starts(token, "--") ||
		   slice_starts(token, "/*");
	if (slice_starts(token, "--")) {
		comment = slice_trim(slice_from(token, 2));
		if (comment.n >= 3 && strncasecmp(comment.p, "on:", 3) == 0)
			return begin_section(
			    r, slice_trim(slice_from(comment, 3)));
	}
	if (!is_blank || r->text.n > 0)
		buf_add_slice(&r->text, token);
	return true;
}

static bool
read_statements(struct sql_reader *r, const char *sql)
{
	for (r->p = encoding_skip_bom(slice_str(sql)).p; *r->p != '\0';)
		if (!read_token(r))
			return false;
	return end_statement(r);
}

static bool
read_reducers(struct sql_reader *r, json_t *reducers, json_t *extractors)
{
	const char *type;
	json_t *each;

	if (!json_is_object(reducers))
		return connector_refuse(r->why,
		    "\"reducer:mappings\" must be a JSON object, "
		    "encoded in Base64.");
	json_object_foreach(reducers, type, each) {
		if (setting_is(each, "Statement", ""))
			return connector_refuse(r->why,
			    "The mapping of \"%s\" has no \"Statement\".",
			    type);
		if (!begin_section(r, slice_str(type)) ||
		    !read_statements(r, setting_text(each, "Statement")))
			return false;
		if (!setting_is(each, "Extractor", ""))
			json_object_set(
			    extractors, type, setting_find(each, "Extractor"));
	}
	return true;
}

static json_t *
decode_reducers(const char *encoded)
{
	struct buf decoded = {0};
	json_t *reducers = NULL;
	struct slice text;

	if (*encoded == '\0')
		return json_object();
	if (base64_add_decoded(&decoded, slice_str(encoded)) &&
	    !buf_failed(&decoded)) {
		text = encoding_skip_bom(buf_slice(&decoded));
		reducers = json_loadb(text.p, text.n, 0, NULL);
	}
	buf_fini(&decoded);
	return reducers;
}

json_t *
sql_mapping_read(json_t *settings, char *why)
{
	json_t *mapping =
	    json_pack("{s[] s{} s{}}", "setup", "types", "extractors");
	json_t *reducers =
	    decode_reducers(setting_text(settings, "reducer:mappings"));
	struct sql_reader r = {.types = json_object_get(mapping, "types"),
	    .statements = json_object_get(mapping, "setup"),
	    .is_setup = true,
	    .parameters = json_array(),
	    .why = why};

	if (!read_statements(&r, setting_text(settings, "sql")) ||
	    !read_reducers(
		&r, reducers, json_object_get(mapping, "extractors"))) {
		json_decref(mapping);
		mapping = NULL;
	}
	json_decref(reducers);
	json_decref(r.parameters);
	buf_fini(&r.text);
	return mapping;
}
