#include "config.h"

#include <stdarg.h>
#include <stdio.h>

#include "fcgi/http/formats/user_body.h"
#include "fcgi/http/formats/xml/tree.h"
#include "lib/array_size.h"
#include "lib/encoding.h"
#include "lib/json/json.h"
#include "lib/json/line_column.h"
#include "lib/json/string.h"
#include "lib/json/syntax_error.h"
#include "lib/spelling.h"

static enum err refuse_body(struct user_body *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

static enum err
refuse_body(struct user_body *b, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(b->why, sizeof(b->why), fmt, ap);
	va_end(ap);
	return ERR_INVALID;
}

/* A member's name; in XML without its namespace. */
static struct slice
local_name(const struct user_body *b, struct slice name)
{
	const char *colon = b->is_xml ? memrchr(name.p, ':', name.n) : NULL;

	if (colon == NULL)
		return name;
	return slice_from(name, (size_t)(colon + 1 - name.p));
}

/*
 * In XML an element with attributes has become an object, whose member #text is
 * what it says.
 */
static struct json_value
text_of(const struct user_body *b, struct json_value v)
{
	struct json_value text = {JSON_KIND_NULL, {NULL, 0}}, member;
	struct json_iter it;
	struct slice name;

	if (!b->is_xml || v.kind != JSON_KIND_OBJECT)
		return v;
	json_iter_init(&it, v);
	while (json_iter_member(&it, &name, &member)) {
		if (slice_is(name, "#text"))
			text = member;
		else if (!slice_starts(name, "@"))
			return v;
	}
	return text;
}

/* Whether an element says by xsi:nil="true" that it is as if not there. */
static bool
is_nil(const struct user_body *b, struct json_value v)
{
	struct json_value member;
	struct json_iter it;
	struct slice name;

	if (!b->is_xml || v.kind != JSON_KIND_OBJECT)
		return false;
	json_iter_init(&it, v);
	while (json_iter_member(&it, &name, &member))
		if (slice_starts(name, "@") &&
		    slice_is(local_name(b, name), "nil"))
			return slice_is(member.text, "\"true\"") ||
			       slice_is(member.text, "\"1\"");
	return false;
}

static enum err
read_string(struct user_body *b, const char *name, struct json_value v,
    struct slice *out)
{
	v = text_of(b, v);
	if (v.kind == JSON_KIND_NULL)
		*out = slice(NULL, 0);
	else if (v.kind == JSON_KIND_STRING)
		*out = json_keep(&b->text, v.text);
	else
		return refuse_body(b, "\"%s\" must be a string.", name);
	return ERR_OK;
}

static enum err
add_group(struct user_body *b, struct json_value v)
{
	v = text_of(b, v);
	if (v.kind != JSON_KIND_STRING)
		return refuse_body(
		    b, "\"groups\" must be an array of strings.");
	if (b->ngroups == USERS_MAX_GROUPS)
		return refuse_body(b,
		    "An account can belong to at most %d groups.",
		    USERS_MAX_GROUPS);
	b->groups[b->ngroups++] = json_keep(&b->text, v.text);
	return ERR_OK;
}

static enum err
add_groups(struct user_body *b, struct json_value array)
{
	struct json_value group;
	struct json_iter it;
	enum err e = ERR_OK;

	if (array.kind != JSON_KIND_ARRAY)
		return add_group(b, array);
	json_iter_init(&it, array);
	while (e == ERR_OK && json_iter_next(&it, &group))
		e = add_group(b, group);
	return e;
}

/* <groups><string>a</string><string>b</string></groups>, and the like. */
static enum err
add_children(struct user_body *b, struct json_value parent)
{
	struct json_value child;
	struct json_iter it;
	struct slice name;
	enum err e = ERR_OK;

	json_iter_init(&it, parent);
	while (e == ERR_OK && json_iter_member(&it, &name, &child))
		if (!slice_starts(name, "@"))
			e = add_groups(b, child);
	return e;
}

static enum err
read_groups(struct user_body *b, struct json_value v)
{
	bool has_children;

	b->ngroups = 0;
	v = text_of(b, v);
	has_children = b->is_xml && v.kind == JSON_KIND_OBJECT;
	b->has_groups = b->is_xml || v.kind != JSON_KIND_NULL;
	if (v.kind == JSON_KIND_NULL)
		return ERR_OK;
	if (has_children)
		return add_children(b, v);
	if (v.kind != JSON_KIND_ARRAY && !b->is_xml)
		return refuse_body(
		    b, "\"groups\" must be an array of strings.");
	return add_groups(b, v);
}

/* An empty element is an empty name, and not one that is not given. */
static enum err
read_full_name(struct user_body *b, struct json_value v)
{
	if (!b->is_xml || text_of(b, v).kind != JSON_KIND_NULL)
		return read_string(b, "fullName", v, &b->full_name);
	b->full_name = slice("", 0);
	return ERR_OK;
}

/* A member that nobody reads. */
static enum err
check_other(struct user_body *b, struct slice name)
{
	static const struct spelling_name names[] = {
	    SPELLING_NAME("loginName"),
	    SPELLING_NAME("fullName"),
	    SPELLING_NAME("password"),
	    SPELLING_NAME("currentPassword"),
	    SPELLING_NAME("newPassword"),
	    SPELLING_NAME("groups"),
	};
	const char *why = NULL;

	if (!slice_starts(name, "@")) /* an attribute of XML */
		why = spelling_find(name, names, ARRAY_SIZE(names));
	return why == NULL
		   ? ERR_OK
		   : refuse_body(b, "\"%.*s\": %s.", (int)name.n, name.p, why);
}

static enum err
read_member(struct user_body *b, struct slice name, struct json_value v)
{
	const struct {
		const char *name;
		struct slice *value;
	} strings[] = {{"loginName", &b->login}, {"password", &b->password},
	    {"currentPassword", &b->current_password},
	    {"newPassword", &b->new_password}};
	size_t i;

	name = local_name(b, name);
	if (is_nil(b, v))
		return ERR_OK;
	for (i = 0; i < ARRAY_SIZE(strings); i++)
		if (json_name_is(name, strings[i].name))
			return read_string(
			    b, strings[i].name, v, strings[i].value);
	if (json_name_is(name, "fullName"))
		return read_full_name(b, v);
	if (json_name_is(name, "groups"))
		return read_groups(b, v);
	return check_other(b, name);
}

static enum err
read_members(struct user_body *b, struct slice json)
{
	struct json_fault fault;
	struct line_column at;
	struct json_value v;
	struct json_iter it;
	struct slice name;
	enum err e = ERR_OK;

	if (!json_parse(&v, json, &fault)) {
		at = line_column_of(json, fault.at);
		return refuse_body(b, "Line %zu, column %zu: %s.", at.line,
		    at.column, json_syntax_error(json, &fault));
	}
	if (v.kind != JSON_KIND_OBJECT)
		return refuse_body(
		    b, b->is_xml ? "The root element must have child elements."
				 : "The body must be a JSON object.");
	if (!buf_reserve(&b->text, json.n))
		return ERR_NO_MEMORY;
	json_iter_init(&it, v);
	while (e == ERR_OK && json_iter_member(&it, &name, &v))
		e = read_member(b, name, v);
	return e;
}

enum err
user_body_read(struct user_body *b, struct slice text, bool is_xml)
{
	char why[XML_WHY_SIZE];
	enum err e;

	b->is_xml = is_xml;
	if (!is_xml)
		return read_members(b, encoding_skip_bom(text));
	e = xml_tree_read(&b->json, text, why);
	if (e == ERR_INVALID)
		return refuse_body(b, "%s", why);
	return e == ERR_OK ? read_members(b, buf_slice(&b->json)) : e;
}

static void
wipe(struct buf *b)
{
	if (b->p != NULL)
		explicit_bzero(b->p, b->size);
	buf_fini(b);
}

void
user_body_fini(struct user_body *b)
{
	wipe(&b->json);
	wipe(&b->text);
}
