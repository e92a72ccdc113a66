#include "config.h"

#include <stdlib.h>
#include <strings.h>

#include "connector/postgres/database.h"
#include "connector/postgres/value.h"
#include "lib/json/string.h"
#include "store/events/field_erasure.h"

#define ESCAPE_LENGTH 6 /* of \u0000 */

/*
 * An element, or a member in this case or else in any; no text if there is
 * none.
 */
static struct json_value
step_into(struct json_value container, struct slice step)
{
	struct json_value v, found = {.kind = JSON_KIND_NULL};
	struct json_iter it;
	struct slice name;
	int64_t index;

	json_iter_init(&it, container);
	if (container.kind == JSON_KIND_ARRAY && json_int(step, &index))
		while (json_iter_next(&it, &v))
			if (index-- == 0)
				return v;
	while (json_iter_member(&it, &name, &v))
		if (json_says(name, step))
			return v;
		else if (json_says_in_any_case(name, step))
			found = v;
	return found;
}

static struct value
value_of(struct record *r, struct json_value v)
{
	return (struct value){.kind = v.kind,
	    .text = record_text(r, v),
	    .is_missing = v.text.n == 0};
}

static struct value
value_at(struct record *r, struct json_value v, struct slice path)
{
	if (path.n == 0)
		return (struct value){
		    .kind = v.kind, .text = v.text, .is_whole = true};
	while (path.n > 0 && v.kind != JSON_KIND_NULL)
		v = step_into(v, slice_take(&path, '.'));
	return value_of(r, v);
}

static struct value
text_value(struct slice text)
{
	return (struct value){
	    .kind = text.p != NULL ? JSON_KIND_STRING : JSON_KIND_NULL,
	    .text = text};
}

static struct value
number_value(struct record *r, int64_t n)
{
	char *digits = record_allocate(r, BUF_INT_SIZE);

	return (struct value){.kind = JSON_KIND_NUMBER,
	    .text = slice(digits, buf_print_int(digits, n))};
}

static struct value
pointers_value(struct record *r)
{
	struct buf pointers = {0};
	struct value v = {.kind = JSON_KIND_NULL};

	field_list_print_pointers(&pointers, r->fields);
	if (!buf_failed(&pointers))
		v = (struct value){.kind = JSON_KIND_ARRAY,
		    .text = record_keep(r, buf_slice(&pointers))};
	buf_fini(&pointers);
	return v;
}

static struct value
built_in_value(struct record *r, struct slice name)
{
	const size_t dash = slice_find(r->stream, '-');
	const struct value none = {.kind = JSON_KIND_NULL};
	char id[GUID_TEXT_LEN + 1];

	if (slice_is(name, "$stream"))
		return text_value(r->stream);
	if (slice_is(name, "$key"))
		return text_value(
		    slice_from(r->stream, dash < r->stream.n ? dash + 1 : 0));
	if (slice_is(name, "$type"))
		return text_value(r->event.type);
	if (slice_is(name, "$created"))
		return text_value(r->time);
	if (slice_is(name, "$fields"))
		return pointers_value(r);
	if (slice_is(name, "$number"))
		return r->is_deleted ||
			       (r->is_gone && r->last_number != r->event.number)
			   ? none
			   : number_value(r, r->event.number);
	if (r->is_gone)
		return none;
	if (slice_is(name, "$position"))
		return number_value(r, record_position(r));
	guid_print(id, &r->event.id);
	return text_value(record_keep(r, slice_str(id)));
}

static bool
find_in_data(struct record *r, struct slice path, struct value *v)
{
	const struct json_value data = record_data(r);

	if (data.kind != JSON_KIND_NULL || r->event.data.n == 0 ||
	    (r->event.flags & EVENT_DATA_IS_JSON) != 0) {
		*v = value_at(r, data, path);
		return true;
	}
	*v = text_value(r->event.data);
	v->is_whole = v->is_binary = true;
	return path.n == 0;
}

bool
value_find(struct record *r, const char *parameter, struct value *v)
{
	const struct slice name = slice_str(parameter);
	struct slice path = name, first = slice_take(&path, '.');

	if (slice_is(first, "$data"))
		return find_in_data(r, path, v);
	if (slice_is(first, "$metadata")) {
		*v = value_at(r, record_metadata(r), path);
	} else if (slice_starts(name, "$")) {
		*v = built_in_value(r, name);
	} else if (r->parameters.n > 0) {
		*v = value_at(r,
		    (struct json_value){JSON_KIND_OBJECT, r->parameters}, name);
		v->is_extracted = true;
	} else {
		return find_in_data(r, name, v);
	}
	return true;
}

bool
value_has_odd_digits(const struct value *v)
{
	size_t i = 1;

	if (slice_find(v->text, 'e') < v->text.n ||
	    slice_find(v->text, 'E') < v->text.n)
		return true;
	while (i < v->text.n && (v->text.p[i] == '0' || v->text.p[i] == '.'))
		i++;
	return i == v->text.n && v->text.p[0] == '-';
}

bool
value_is_numeric(const struct value *v)
{
	struct json_value each;
	struct json_iter it;

	if (v->kind == JSON_KIND_STRING)
		return json_parse(&each, v->text, NULL) &&
		       each.kind == JSON_KIND_NUMBER &&
		       each.text.n == v->text.n && !value_has_odd_digits(v);
	if (v->kind != JSON_KIND_ARRAY)
		return v->kind == JSON_KIND_NULL || v->kind == JSON_KIND_NUMBER;
	json_iter_init(&it, (struct json_value){v->kind, v->text});
	while (json_iter_next(&it, &each))
		if (each.kind != JSON_KIND_NULL &&
		    each.kind != JSON_KIND_NUMBER)
			return false;
	return true;
}

/* -1: there is no \u escape at p. */
static long
escaped_unit(const char *p)
{
	char digits[5] = "";

	if (strncmp(p, "\\u", 2) != 0)
		return -1;
	memcpy(digits, p + 2, 4);
	return strtol(digits, NULL, 16);
}

/* jsonb refuses \u0000 and half of a surrogate pair, so those become U+FFFD. */
static struct slice
keep_for_jsonb(struct record *r, struct slice json)
{
	char *copy = record_allocate(r, json.n + 1), *p = copy;
	long unit;

	*(char *)mempcpy(copy, json.p, json.n) = '\0';
	while ((p = strchr(p, '\\')) != NULL) {
		unit = escaped_unit(p);
		if (unit >> 10 == 0xd800 >> 10 &&
		    escaped_unit(p + ESCAPE_LENGTH) >> 10 == 0xdc00 >> 10)
			p += ESCAPE_LENGTH;
		else if (unit == 0 || unit >> 11 == 0xd800 >> 11)
			memcpy(p, "\\ufffd", ESCAPE_LENGTH);
		p += 2;
	}
	return slice(copy, json.n);
}

/* A string with JSON in it counts as that, which is how extractors pass it. */
static struct slice
print_json(struct record *r, const struct value *v, Oid oid)
{
	struct slice json = v->text;
	struct buf quoted = {0};
	struct json_value unused;

	if (v->kind == JSON_KIND_STRING && !v->is_whole &&
	    !(v->is_extracted ? json_parse(&unused, json, NULL)
			      : json_is_container(json))) {
		json_quote(&quoted, json);
		if (buf_failed(&quoted))
			abort(); /* see record.h */
		json = record_keep(r, buf_slice(&quoted));
		buf_fini(&quoted);
	}
	return oid == OID_JSONB ? keep_for_jsonb(r, json)
				: record_keep(r, json);
}

static struct slice
print_bytea(struct record *r, struct slice bytes)
{
	char *text = record_allocate(r, 2 * bytes.n + 3),
	     *p = mempcpy(text, "\\x", 2);
	size_t i;

	for (i = 0; i < bytes.n; i++) {
		*p++ = "0123456789abcdef"[(unsigned char)bytes.p[i] >> 4];
		*p++ = "0123456789abcdef"[bytes.p[i] & 0xf];
	}
	*p = '\0';
	return slice(text, (size_t)(p - text));
}

/* Many libraries write a whole number as 5.0. */
static struct slice
without_zero_fraction(struct slice number)
{
	const size_t point = slice_find(number, '.');
	size_t i = point + 1;

	while (i < number.n && number.p[i] == '0')
		i++;
	return slice(number.p, i == number.n ? point : number.n);
}

/* The result has a NUL after it. */
static struct slice
print_scalar(struct record *r, const struct value *v, Oid oid)
{
	if (oid == OID_JSON || oid == OID_JSONB)
		return print_json(r, v, oid);
	if (oid == OID_BYTEA && v->is_whole)
		return print_bytea(r, v->text);
	if (v->kind == JSON_KIND_NUMBER &&
	    (oid == OID_INT2 || oid == OID_INT4 || oid == OID_INT8))
		return record_keep(r, without_zero_fraction(v->text));
	return database_text(r, v->text);
}

static void
add_element(struct buf *b, struct slice text)
{
	size_t i;

	buf_add_char(b, '"');
	for (i = 0; i < text.n; i++) {
		if (text.p[i] == '"' || text.p[i] == '\\')
			buf_add_char(b, '\\');
		buf_add_char(b, text.p[i]);
	}
	buf_add_char(b, '"');
}

/* JSON_DEPTH_MAX bounds the recursion. */
static void
add_array(struct buf *b, struct record *r, struct json_value array, Oid element)
{
	const char *separator = "";
	struct json_value each;
	struct json_iter it;
	struct value v;

	buf_add_char(b, '{');
	for (json_iter_init(&it, array); json_iter_next(&it, &each);
	     separator = ",") {
		buf_add_str(b, separator);
		v = value_of(r, each);
		if (v.kind == JSON_KIND_NULL)
			buf_add_str(b, "NULL");
		else if (v.kind == JSON_KIND_ARRAY && element != OID_JSON &&
			 element != OID_JSONB)
			add_array(b, r, each, element);
		else
			add_element(b, print_scalar(r, &v, element));
	}
	buf_add_char(b, '}');
}

bool
value_print(struct record *r, const struct value *v, struct sql_type type,
    const char **text)
{
	struct buf array = {0};

	if (v->is_binary && type.oid != OID_BYTEA &&
	    ((type.oid != OID_TEXT && type.oid != OID_VARCHAR) ||
		!json_utf8_valid(v->text)))
		return false;
	if (v->kind == JSON_KIND_NULL) {
		*text = NULL;
	} else if (v->kind == JSON_KIND_ARRAY && type.element != 0) {
		add_array(&array, r, (struct json_value){v->kind, v->text},
		    type.element);
		if (buf_failed(&array))
			abort(); /* see record.h */
		*text = record_keep(r, buf_slice(&array)).p;
		buf_fini(&array);
	} else {
		*text = print_scalar(r, v, type.oid).p;
	}
	return true;
}
