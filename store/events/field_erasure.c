#include "config.h"

#include <jansson.h>

#include "lib/encoding.h"
#include "lib/json/string.h"
#include "store/events/derived_name.h"
#include "store/events/event_record.h"
#include "store/events/field_erasure.h"
#include "store/events/name.h"

/* Bytes. */
#define MAX_VALUE  256
#define MAX_LIST   4000
#define MAX_LISTS  64000
#define MAX_GROWTH ((size_t)1 << 20)

bool
event_has_erased_fields(struct slice stream, const struct event *ev)
{
	return (ev->flags & EVENT_FIELDS_ERASED) != 0 &&
	       (!name_is_system(stream) || derived_name_is_result(stream));
}

static bool
read_pointer(struct erased_field *f, struct json_value v)
{
	struct buf text = {.limit = 6 * sizeof(f->raw)};
	bool is_valid;

	if (v.kind == JSON_KIND_STRING)
		json_unescape(&text, v.text);
	is_valid =
	    !buf_failed(&text) && json_pointer_is_valid(buf_slice(&text));
	if (is_valid)
		f->pointer = slice(memcpy(f->raw, text.p, text.n), text.n);
	buf_fini(&text);
	return is_valid;
}

/* Returns what is wrong with an item of a list, or NULL. */
static const char *
read_field(struct erased_field *f, struct json_value item)
{
	struct json_value v, pointer = item;
	struct json_iter it;
	struct slice name;

	f->value = slice_str("null");
	f->in_metadata = false;
	for (json_iter_init(&it, item); json_iter_member(&it, &name, &v);)
		if (slice_is(name, "field"))
			pointer = v;
		else if (slice_is(name, "value"))
			f->value = v.text;
		else if (slice_is(name, "in") &&
			 slice_is(v.text, "\"metadata\""))
			f->in_metadata = true;
		else if (!slice_is(name, "in") || !slice_is(v.text, "\"data\""))
			return "a field can only have \"field\", \"value\", "
			       "and "
			       "\"in\" with \"data\" or \"metadata\"";
	if (!read_pointer(f, pointer))
		return "a field must be a JSON Pointer of at most 500 bytes, "
		       "such as \"/customer/address\" or \"/items/*/note\"";
	return f->value.n > MAX_VALUE ? "a value can have at most 256 bytes"
				      : NULL;
}

static bool
refuse(struct json_fault *fault, size_t at, const char *why)
{
	*fault = (struct json_fault){.at = at, .why = why};
	return false;
}

/* The audit log reads the record of an erasure with this parser. */
static bool
check_is_plain(struct json_value v, struct json_fault *fault)
{
	json_t *copy =
	    json_loadb(v.text.p, v.text.n, JSON_REJECT_DUPLICATES, NULL);
	const bool is_plain = copy != NULL;

	json_decref(copy);
	return is_plain || refuse(fault, 0,
			       "fields cannot have a name twice, a number "
			       "beyond 64 bits, \\u0000 or half a character");
}

bool
field_list_check(struct json_value list, struct json_fault *fault)
{
	struct erased_field f;
	struct json_value item;
	struct json_iter it;
	const char *why;

	json_iter_init(&it, list);
	if (list.kind != JSON_KIND_ARRAY || !json_iter_next(&it, &item) ||
	    list.text.n > MAX_LIST)
		return refuse(fault, 0,
		    "fields must be an array such as [\"/customer/address\"], "
		    "of at most 4000 bytes and not empty");
	do
		if ((why = read_field(&f, item)) != NULL)
			return refuse(
			    fault, (size_t)(item.text.p - list.text.p), why);
	while (json_iter_next(&it, &item));
	return check_is_plain(list, fault);
}

bool
field_lists_check(struct json_value lists, struct json_fault *fault)
{
	struct json_value list;
	struct json_iter it;
	struct slice type;

	if (lists.kind != JSON_KIND_OBJECT || lists.text.n > MAX_LISTS)
		return refuse(fault, 0,
		    "\"" PERSONAL_FIELDS_MEMBER "\" must be an object such as "
		    "{\"order-placed\": [\"/customer/address\"]}, of at most "
		    "64000 bytes");
	for (json_iter_init(&it, lists); json_iter_member(&it, &type, &list);)
		if (slice_is(type, "*"))
			return refuse(fault,
			    (size_t)(type.p - lists.text.p) - 1,
			    "an event type is not a pattern: name each one");
		else if (!field_list_check(list, fault))
			return refuse(fault,
			    fault->at + (size_t)(list.text.p - lists.text.p),
			    fault->why);
	return check_is_plain(lists, fault);
}

bool
field_list_is_whole(struct slice list)
{
	struct erased_field f;
	struct json_value v;
	struct json_iter it;

	if (!json_parse(&v, list, NULL) || v.kind != JSON_KIND_ARRAY)
		return false;
	for (json_iter_init(&it, v); json_iter_next(&it, &v);)
		if (read_field(&f, v) != NULL)
			return false;
	return true;
}

struct slice
field_list_for(struct slice fields, struct slice type)
{
	struct json_value list;
	struct json_iter it;
	struct slice name;

	if (!slice_starts(fields, "{"))
		return fields;
	json_iter_init(&it, (struct json_value){JSON_KIND_OBJECT, fields});
	while (json_iter_member(&it, &name, &list))
		if (json_says(name, type))
			return list.text;
	return slice("", 0);
}

static void
add_pointers(struct buf *b, size_t start, struct json_value fields)
{
	struct erased_field f;
	struct json_value v;
	struct json_iter it;
	struct slice type;

	json_iter_init(&it, fields);
	while (
	    fields.kind == JSON_KIND_OBJECT && json_iter_member(&it, &type, &v))
		add_pointers(b, start, v);
	while (fields.kind == JSON_KIND_ARRAY && json_iter_next(&it, &v))
		if (read_field(&f, v) == NULL) {
			buf_add_str(b, b->n > start ? "," : "");
			json_quote(b, f.pointer);
		}
}

void
field_list_print_pointers(struct buf *b, struct slice fields)
{
	struct json_value v;

	buf_add_char(b, '[');
	if (json_parse(&v, fields, NULL))
		add_pointers(b, b->n, v);
	buf_add_char(b, ']');
}

static bool
has_item(struct json_value list, struct json_value wanted)
{
	struct json_value item;
	struct json_iter it;

	for (json_iter_init(&it, list); json_iter_next(&it, &item);)
		if (slice_eq(item.text, wanted.text))
			return true;
	return false;
}

/* Repeats are dropped, or each replay of a list would lengthen it. */
void
field_list_merge(struct buf *list, struct slice later)
{
	struct json_value old = {0}, new, item;
	struct buf merged = {.limit = FIELD_LIST_MAX_BYTES};
	struct json_iter it;

	if (!json_parse(&new, later, NULL) || new.kind != JSON_KIND_ARRAY)
		return;
	json_parse(&old, buf_slice(list), NULL);
	buf_add_char(&merged, '[');
	for (json_iter_init(&it, old); json_iter_next(&it, &item);)
		if (!has_item(new, item)) {
			buf_add_slice(&merged, item.text);
			buf_add_char(&merged, ',');
		}
	buf_add_slice(&merged, slice_from(new.text, 1));
	buf_fail_with(&merged, list);
	buf_fini(list);
	*list = merged;
}

struct difference {
	struct buf *list;
	enum field_values values;
	bool in_metadata, with_wildcards;
};

/* A json_pointer_differs_f.  With wildcards, each element gives the same. */
static void
add_difference(void *arg, struct slice pointer, struct json_value to)
{
	const struct difference *d = arg;
	struct buf *list = d->list;
	size_t at;

	if (d->values == FIELD_VALUES_LEFT && to.kind != JSON_KIND_NULL)
		return;
	buf_add_char(list, list->n == 0 ? '[' : ',');
	at = list->n;
	buf_add_str(list, "{\"field\":");
	json_quote(list, pointer);
	if (d->in_metadata)
		buf_add_str(list, ",\"in\":\"metadata\"");
	if (d->values == FIELD_VALUES_TAKEN && to.kind != JSON_KIND_NULL &&
	    to.text.n <= MAX_VALUE) {
		buf_add_str(list, ",\"value\":");
		buf_add_slice(list, to.text);
	}
	buf_add_char(list, '}');
	if (d->with_wildcards && !buf_failed(list) &&
	    memmem(list->p, at, list->p + at, list->n - at) != NULL)
		list->n = at - 1;
}

static void
compare_parts(struct difference *d, struct slice from, struct slice to)
{
	struct json_value a, b;

	if (json_parse(&a, encoding_skip_bom(from), NULL) &&
	    json_parse(&b, encoding_skip_bom(to), NULL) &&
	    !json_pointer_compare(a, b, d->with_wildcards, add_difference, d))
		buf_fail(d->list);
}

static enum err
compare_events(
    struct difference d, const struct event *from, const struct event *to)
{
	buf_reset(d.list);
	d.list->limit = FIELD_LIST_MAX_BYTES;
	compare_parts(&d, from->data, to->data);
	d.in_metadata = true;
	compare_parts(&d, from->metadata, to->metadata);
	if (d.list->n > 0)
		buf_add_char(d.list, ']');
	return buf_error(d.list);
}

/* Wildcards keep the list of a long array short, but may take too much. */
enum err
field_list_between(struct buf *list, const struct event *from,
    const struct event *to, enum field_values values)
{
	struct difference d = {
	    .list = list, .values = values, .with_wildcards = true};
	struct field_erasure x = {0};
	struct event result = *from;
	const bool fits =
	    compare_events(d, from, to) == ERR_OK &&
	    field_erasure_apply(&x, buf_slice(list), &result) == ERR_OK &&
	    slice_eq(result.data, to->data) &&
	    slice_eq(result.metadata, to->metadata);

	field_erasure_fini(&x);
	d.with_wildcards = false;
	return fits ? ERR_OK : compare_events(d, from, to);
}

struct replacement {
	struct field_erasure *erasure;
	struct slice value;
	struct slice rest; /* of the part: what is not in the scratch yet */
	bool has_selected;
};

/* A json_pointer_visit_f. */
static void
replace_value(void *arg, struct json_value old)
{
	struct replacement *r = arg;
	struct field_erasure *x = r->erasure;
	const size_t at = (size_t)(old.text.p - r->rest.p);

	r->has_selected = true;
	if (old.kind == JSON_KIND_NULL || slice_eq(old.text, r->value))
		return;
	buf_add(&x->scratch, r->rest.p, at);
	buf_add_slice(&x->scratch, r->value);
	r->rest = slice_from(r->rest, at + old.text.n);
	x->bytes += old.text.n;
	if (x->on_value != NULL)
		x->on_value(x->arg, old);
}

static void
count_missing(struct field_erasure *x, const struct erased_field *f,
    enum field_absence why)
{
	x->missing++;
	if (x->on_missing != NULL)
		x->on_missing(x->arg, f, why);
}

static enum err
erase_field(
    struct field_erasure *x, const struct erased_field *f, struct slice *part)
{
	struct replacement r = {x, f->value, *part, false};
	struct buf *kept = &x->parts[f->in_metadata], spare;
	struct json_value v;
	bool is_whole, is_found;

	if (!json_parse(&v, encoding_skip_bom(*part), NULL)) {
		count_missing(
		    x, f, part->n > 0 ? FIELD_NOT_JSON : FIELD_NOT_THERE);
		return ERR_OK;
	}
	buf_reset(&x->scratch);
	is_whole = json_pointer_visit(v, f->pointer, replace_value, &r);
	x->found += is_found = r.has_selected || (is_whole && x->was_marked);
	if (!is_whole || !is_found)
		count_missing(
		    x, f, is_found ? FIELD_NOT_IN_ALL : FIELD_NOT_THERE);
	if (r.rest.n == part->n)
		return ERR_OK;
	x->replaced++;
	buf_add_slice(&x->scratch, r.rest);
	if (buf_failed(&x->scratch))
		return buf_error(&x->scratch);
	if (x->scratch.n > x->scratch.limit) /* an earlier event made it grow */
		return ERR_TOO_LARGE;
	spare = *kept;
	*kept = x->scratch;
	x->scratch = spare;
	*part = buf_slice(kept);
	return json_parse(&v, encoding_skip_bom(*part), NULL) ? ERR_OK
							      : ERR_TOO_LARGE;
}

enum err
field_erasure_apply(
    struct field_erasure *x, struct slice fields, struct event *ev)
{
	const struct slice list = field_list_for(fields, ev->type);
	const struct event before = *ev;
	struct json_value v = {0};
	struct erased_field f;
	struct json_iter it;
	enum err e = ERR_OK;

	x->found = x->missing = x->replaced = x->bytes = 0;
	x->has_changed = false;
	x->was_marked = (ev->flags & EVENT_FIELDS_ERASED) != 0;
	if (list.n > 0 && !json_parse(&v, list, NULL))
		return ERR_CORRUPT;
	for (json_iter_init(&it, v); e == ERR_OK && json_iter_next(&it, &v);) {
		x->scratch.limit =
		    before.data.n + before.metadata.n + MAX_GROWTH;
		e = read_field(&f, v) != NULL
			? ERR_CORRUPT
			: erase_field(
			      x, &f, f.in_metadata ? &ev->metadata : &ev->data);
	}
	x->has_changed = !slice_eq(ev->data, before.data) ||
			 !slice_eq(ev->metadata, before.metadata);
	if (x->has_changed)
		ev->flags |= EVENT_FIELDS_ERASED;
	return e;
}

void
field_erasure_fini(struct field_erasure *x)
{
	buf_fini(&x->parts[0]);
	buf_fini(&x->parts[1]);
	buf_fini(&x->scratch);
}
