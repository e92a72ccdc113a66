#include "config.h"

#include <ctype.h>
#include <strings.h>

#include "lib/array_size.h"
#include "lib/encoding.h"
#include "lib/json/base64.h"
#include "lib/json/json.h"
#include "lib/json/object.h"
#include "store/connectors/section_line.h"
#include "store/connectors/settings.h"
#include "store/connectors/sql_mapping.h"

#define MAX_PARAMETERS 1000 /* of a statement */
#define MAX_SECTIONS   5000

struct sql_reader {
	const char *sql, *p;
	bool is_strict;
	json_t *mapping;
	json_t *section;           /* NULL: this is the setup */
	struct slice section_line; /* empty: it is of reducer:mappings */
	struct buf text;           /* of the current statement */
	json_t *statement;         /* its other members */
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

/* Returns false. */
static bool
refuse_line(struct sql_reader *r, struct slice line, const char *sentence)
{
	const struct slice quoted = json_utf8_prefix(line, 100);
	size_t number = 1;
	const char *p;

	for (p = r->sql; p < line.p; p++)
		number += *p == '\n';
	return connector_refuse(r->why, "Line %zu of the SQL, \"%.*s\": %s",
	    number, (int)quoted.n, quoted.p, sentence);
}

/* It would last until the next connection, or with a pooler, reach others. */
static bool
check_not_set(struct sql_reader *r)
{
	static const char *const harmless[] = {
	    "LOCAL", "CONSTRAINTS", "client_min_messages"};
	const char *next;
	size_t i;

	if (!r->is_strict || word_length(r->p) != 3 ||
	    strncasecmp(r->p, "SET", 3) != 0)
		return true;
	next = r->p + 3 + strspn(r->p + 3, " \t\r\n");
	for (i = 0; i < ARRAY_SIZE(harmless); i++)
		if (strncasecmp(next, harmless[i], strlen(harmless[i])) == 0)
			return true;
	return refuse_line(r, slice(r->p, strcspn(r->p, ";\r\n")),
	    "A setting would not outlast the connection. Put it into the "
	    "connection string, as in options=-csearch_path%3Dreports, or use "
	    "ALTER ROLE.");
}

static void
add_number(json_t *object, const char *list, size_t n)
{
	json_array_append_new(
	    json_object_get(object, list), json_integer((json_int_t)n));
}

static void
begin_statement(struct sql_reader *r)
{
	buf_reset(&r->text);
	json_decref(r->statement);
	r->statement =
	    json_pack("{s[] s[] s[]}", "parameters", "offsets", "integers");
}

static bool
end_statement(struct sql_reader *r)
{
	json_t *all = json_object_get(
	    r->mapping, r->section != NULL ? "statements" : "setup");

	if (r->text.n == 0 && !buf_failed(&r->text))
		return true;
	if (buf_failed(&r->text) ||
	    json_object_set_new(
		r->statement, "text", json_stringn(r->text.p, r->text.n)) != 0)
		return connector_refuse(r->why, "The server is out of memory.");
	if (r->section != NULL) {
		json_object_set(r->statement, "section",
		    json_object_get(r->section, "name"));
		add_number(r->section, "statements", json_array_size(all));
	}
	json_array_append(all, r->statement);
	begin_statement(r);
	return true;
}

static bool
end_section(struct sql_reader *r)
{
	if (!end_statement(r))
		return false;
	return !r->is_strict || r->section_line.n == 0 ||
	       json_array_size(json_object_get(r->section, "statements")) > 0 ||
	       refuse_line(r, r->section_line,
		   "This section has no statement. For several event types, "
		   "write one line such as \"-- on: order-paid, "
		   "order-settled\".");
}

/* The whole name is a type too: those of .NET can contain a comma. */
static bool
begin_section(struct sql_reader *r, struct slice name)
{
	json_t *all = json_object_get(r->mapping, "sections"), *each;
	size_t i;

	if (name.n == 0)
		return connector_refuse(r->why,
		    "A section of the SQL does not name its event type.");
	json_array_foreach(all, i, each) {
		if (slice_is(name, object_text(each, "name")))
			return connector_refuse(r->why,
			    "The event type \"%.*s\" is mapped twice.",
			    (int)name.n, name.p);
	}
	if (i == MAX_SECTIONS)
		return connector_refuse(r->why,
		    "The SQL can have at most %d sections.", MAX_SECTIONS);
	r->section = json_pack("{ss% s{s%b} s[]}", "name", name.p, name.n,
	    "types", name.p, name.n, true, "statements");
	return json_array_append_new(all, r->section) == 0 ||
	       connector_refuse(r->why, "The server is out of memory.");
}

static bool
read_section_line(struct sql_reader *r, struct slice line, struct slice types)
{
	const char *mistake;
	struct slice type;

	if (!end_section(r) || !begin_section(r, types))
		return false;
	r->section_line = line;
	if (r->is_strict &&
	    (mistake = section_line_find_mistake(types)) != NULL)
		return refuse_line(r, line, mistake);
	while (types.p != NULL) {
		type = slice_trim(slice_take(&types, ','));
		if (slice_is(type, "*"))
			json_object_set_new(
			    r->section, "takesAll", json_true());
		else if (type.n > 0)
			json_object_setn_new(
			    json_object_get(r->section, "types"), type.p,
			    type.n, json_true());
	}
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

/* A deletion or an erasure has no data, so the value would always be NULL. */
static bool
check_has_value(struct sql_reader *r, struct slice name)
{
	const bool is_deletion =
	    object_has_text(r->section, "name", SQL_ON_DELETED);

	if (!r->is_strict ||
	    (!is_deletion &&
		!object_has_text(r->section, "name", SQL_ON_ERASED) &&
		!object_has_text(r->section, "name", SQL_ON_FIELDS)))
		return true;
	if (name.p[0] == '$' && !slice_starts(name, "$data") &&
	    !slice_starts(name, "$metadata") &&
	    !(is_deletion && slice_is(name, "$number")))
		return true;
	return refuse_line(r, slice(name.p - 1, name.n + 1),
	    "This section gets no such value. Find its rows by @$stream or "
	    "@$key, and those of an erased event also by @$number, "
	    "@$position or @$id.");
}

static bool
read_parameter(struct sql_reader *r)
{
	json_t *all = json_object_get(r->statement, "parameters");
	struct slice name = slice(r->p + 1, step_length(r->p + 1));

	while (name.p[name.n] == '.' && step_length(name.p + name.n + 1) > 0)
		name.n += 1 + step_length(name.p + name.n + 1);
	r->p = name.p + name.n;
	if (r->section == NULL)
		return connector_refuse(r->why,
		    "@%.*s needs a line such as \"-- on: order-placed\" before "
		    "its statement.",
		    (int)name.n, name.p);
	if (name.p[0] == '$' && !is_built_in(name) &&
	    !(slice_is(name, "$fields") &&
		json_object_get(json_object_get(r->section, "types"),
		    SQL_ON_FIELDS) != NULL))
		return connector_refuse(r->why,
		    "There is no parameter @%.*s. Use @$stream, @$key, "
		    "@$number, @$position, @$type, @$id, @$created, @$data or "
		    "@$metadata.",
		    (int)name.n, name.p);
	if (json_array_size(all) == MAX_PARAMETERS ||
	    json_array_append_new(all, json_stringn(name.p, name.n)) != 0)
		return connector_refuse(r->why,
		    "A statement can have at most %d parameters.",
		    MAX_PARAMETERS);
	add_number(r->statement, "offsets", r->text.n + 1);
	buf_printf(&r->text, " $%zu", json_array_size(all));
	return check_has_value(r, name);
}

static bool
read_comment(struct sql_reader *r, struct slice comment)
{
	struct slice types;

	if (section_line_read(comment, &types))
		return read_section_line(r, comment, types);
	if (r->is_strict && section_line_is_mistyped(comment, r->text.n > 0))
		return refuse_line(r, comment,
		    "A section begins with a line such as \"-- on: "
		    "order-paid\". If this is only a comment, begin it with "
		    "another word.");
	if (r->text.n > 0)
		buf_add_slice(&r->text, comment);
	return true;
}

static bool
is_integer(const struct sql_reader *r, struct slice token)
{
	return strspn(token.p, "0123456789") == token.n &&
	       token.p[token.n] != '.' &&
	       (token.p == r->sql || token.p[-1] != '.');
}

static bool
read_token(struct sql_reader *r)
{
	const char *end = skip_token(r->p);
	struct slice token;

	if (end == NULL)
		return connector_refuse(r->why,
		    "The SQL has a quote or a comment that is not closed: "
		    "%.40s",
		    r->p);
	if (*r->p == '@' && step_length(r->p + 1) > 0)
		return read_parameter(r);
	if (r->text.n == 0 && (!check_command(r) || !check_not_set(r)))
		return false;
	token = slice(r->p, (size_t)(end - r->p));
	r->p = end;
	if (slice_is(token, ";"))
		return end_statement(r);
	if (slice_starts(token, "--") || slice_starts(token, "/*"))
		return read_comment(r, token);
	if (!slice_is_blank_at(token, 0) || r->text.n > 0)
		buf_add_slice(&r->text, token);
	if (is_integer(r, token))
		add_number(r->statement, "integers", r->text.n);
	return true;
}

static bool
read_statements(struct sql_reader *r, const char *sql)
{
	r->sql = encoding_skip_bom(slice_str(sql)).p;
	r->section_line = slice(NULL, 0);
	for (r->p = r->sql; *r->p != '\0';)
		if (!read_token(r))
			return false;
	return end_section(r);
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

static bool
is_notice(const char *type)
{
	return strcmp(type, SQL_ON_DELETED) == 0 ||
	       strcmp(type, SQL_ON_ERASED) == 0 ||
	       strcmp(type, SQL_ON_FIELDS) == 0;
}

/* A type that is named late still gets the earlier sections for all types. */
static void
index_section(json_t *mapping, json_t *section)
{
	json_t *types = json_object_get(mapping, "types"),
	       *others = json_object_get(mapping, "others"),
	       *own = json_object_get(section, "types"),
	       *statements = json_object_get(section, "statements"), *each;
	const bool takes_all = object_flag(section, "takesAll");
	const char *type;

	json_object_foreach(own, type, each) {
		if (json_object_get(types, type) == NULL)
			json_object_set_new(types, type,
			    is_notice(type) ? json_array() : json_copy(others));
		if (!takes_all || is_notice(type))
			json_array_extend(
			    json_object_get(types, type), statements);
	}
	if (!takes_all)
		return;
	json_array_extend(others, statements);
	json_object_foreach(types, type, each) {
		if (!is_notice(type))
			json_array_extend(each, statements);
	}
}

static json_t *
read_mapping(json_t *settings, bool is_strict, char *why)
{
	json_t *reducers =
		   decode_reducers(setting_text(settings, "reducer:mappings")),
	       *each;
	struct sql_reader r = {.is_strict = is_strict,
	    .mapping = json_pack("{s[] s[] s[] s{} s[] s{}}", "setup",
		"statements", "sections", "types", "others", "extractors"),
	    .why = why};
	size_t i;

	begin_statement(&r);
	if (!read_statements(&r, setting_text(settings, "sql")) ||
	    !read_reducers(
		&r, reducers, json_object_get(r.mapping, "extractors"))) {
		json_decref(r.mapping);
		r.mapping = NULL;
	}
	json_array_foreach(json_object_get(r.mapping, "sections"), i, each) {
		index_section(r.mapping, each);
	}
	json_decref(reducers);
	json_decref(r.statement);
	buf_fini(&r.text);
	return r.mapping;
}

json_t *
sql_mapping_read(json_t *settings, char *why)
{
	return read_mapping(settings, false, why);
}

bool
sql_mapping_check(json_t *settings, char *why)
{
	json_t *mapping = read_mapping(settings, true, why);
	const bool is_right = mapping != NULL;

	json_decref(mapping);
	return is_right;
}

bool
sql_mapping_is_new(json_t *settings)
{
	char why[CONNECTOR_WHY_SIZE];
	json_t *mapping = read_mapping(settings, false, why), *each;
	bool is_new = false;
	size_t i;

	json_array_foreach(json_object_get(mapping, "sections"), i, each) {
		is_new |= object_flag(each, "takesAll") ||
			  is_notice(object_text(each, "name")) ||
			  json_object_size(json_object_get(each, "types")) > 1;
	}
	json_decref(mapping);
	return is_new;
}
