#include "config.h"

#include <math.h>
#include <nettle/sha2.h>
#include <stdlib.h>

#include "lib/be.h"
#include "lib/json/string.h"
#include "store/events/tag.h"
#include "store/index/user/postings.h"
#include "store/index/user/registry.h"

#define INT64_END 0x1p63

static void
digest_bytes(struct index_term *t, size_t field, struct slice value)
{
	struct sha256_ctx sha;

	sha256_init(&sha);
	sha256_update(&sha, 1, &(uint8_t){(uint8_t)field});
	sha256_update(&sha, value.n, (const uint8_t *)value.p);
	sha256_digest(&sha, sizeof(t->digest), t->digest);
}

static void
digest_bits(struct index_term *t, size_t field, uint64_t bits)
{
	unsigned char raw[sizeof(bits)];

	be_put64(raw, bits);
	digest_bytes(t, field, slice(raw, sizeof(raw)));
}

/* As in KurrentDB, an integer field cuts off a fraction. */
static bool
fits_type(enum field_type type, const struct js_value *v)
{
	if (v->kind != (type == FIELD_STRING ? JS_STRING : JS_NUMBER))
		return false;
	if (type == FIELD_INT32)
		return v->number > INT32_MIN - 1.0 &&
		       v->number < INT32_MAX + 1.0;
	if (type == FIELD_INT64)
		return v->number >= -INT64_END && v->number < INT64_END;
	return !isnan(v->number);
}

/* For a value that fits the field.  False: it is too long. */
static bool
digest_value(struct index_term *t, const struct user_index *x, size_t field,
    const struct js_value *v)
{
	const double number = v->number + 0.0; /* which turns -0 into 0 */
	uint64_t bits;

	memcpy(&bits, &number, sizeof(bits));
	if (v->kind == JS_NUMBER)
		digest_bits(t, field,
		    x->fields[field].type == FIELD_DOUBLE
			? bits
			: (uint64_t)(int64_t)number);
	else if (v->text.n <= POSTING_MAX_STRING ||
		 js_string_length(v->text) <= POSTING_MAX_STRING)
		digest_bytes(t, field, v->text);
	else
		return false;
	return true;
}

/* The postings of one event, while its fields are read. */
struct draft {
	struct buf *postings;
	size_t begin; /* in that buf */
	const struct user_index *index;
	struct posting whole;
	bool has_value, is_dropped;
};

/* It takes the value. */
static void
add_value(struct draft *d, size_t field, struct js_value v)
{
	struct posting p = d->whole;

	if (js_is_nullish(&v))
		return;
	if (v.kind == JS_NO_MEMORY)
		buf_fail(d->postings);
	d->has_value = true;
	if (!fits_type(d->index->fields[field].type, &v))
		d->is_dropped = true;
	else if (digest_value(&p.term, d->index, field, &v))
		buf_add(d->postings, &p, sizeof(p));
	js_fini(&v);
}

static void
finish_draft(const struct draft *d)
{
	if (!d->is_dropped && (d->has_value || d->index->nfields == 0))
		buf_add(d->postings, &d->whole, sizeof(d->whole));
	else if (!buf_failed(d->postings))
		d->postings->n = d->begin;
}

static void
add_tag_keys(struct buf *postings, struct posting p, struct slice metadata)
{
	struct slice rest, tag, last = {"", 0};
	struct buf tags = {0};

	tag_list_add_explicit(&tags, metadata);
	tag_list_sort(&tags);
	for (rest = buf_slice(&tags);
	     !buf_failed(&tags) && tag_list_next(&rest, &tag);)
		if (tag_key(tag).n > 0 && !slice_eq(tag_key(tag), last)) {
			digest_bytes(&p.term, 0, last = tag_key(tag));
			buf_add(postings, &p, sizeof(p));
		}
	buf_fini_part(&tags, postings);
}

void
postings_add(
    struct buf *postings, const struct user_index *x, struct index_record *r)
{
	const struct event *ev = r->of.event;
	struct draft d = {postings, postings->n, x,
	    .whole = {
		{.index = x->id}, {ev->position, r->of.stream_id, ev->number}}};
	struct js_value passes = js_boolean(true);
	size_t i;

	assert(x->is_compiled);
	if (x == &tag_key_index) {
		add_tag_keys(postings, d.whole, ev->metadata);
		return;
	}
	if (x->filter != NULL)
		passes = js_call(x->filter, index_record_get, r);
	if (passes.kind == JS_NO_MEMORY)
		buf_fail(postings);
	d.is_dropped = passes.kind != JS_BOOLEAN || !js_is_truthy(&passes);
	js_fini(&passes);
	for (i = 0; i < x->nfields && !d.is_dropped; i++)
		add_value(
		    &d, i, js_call(x->fields[i].selector, index_record_get, r));
	finish_draft(&d);
}

static bool
take_number(struct json_iter *it, int64_t *n)
{
	struct json_value v;

	return json_iter_next(it, &v) && json_int(v.text, n) && *n >= 0;
}

bool
postings_add_computed(
    struct buf *postings, const struct user_index *x, struct slice line)
{
	struct draft d = {postings, postings->n, x, .whole.term.index = x->id};
	int64_t position, stream_id, number;
	struct json_value v;
	struct json_iter it;
	size_t i;

	if (!json_parse(&v, line, NULL))
		return false;
	json_iter_init(&it, v);
	if (!take_number(&it, &position) || !take_number(&it, &stream_id) ||
	    !take_number(&it, &number) || stream_id == 0)
		return false;
	d.whole.entry = (struct index_entry){
	    (uint64_t)position, (uint64_t)stream_id, number};
	for (i = 0; i < x->nfields && json_iter_next(&it, &v); i++)
		add_value(&d, i, js_from_json(v));
	finish_draft(&d);
	return i == x->nfields;
}

static int
compare_postings(const void *first, const void *second)
{
	const struct posting *a = first, *b = second;
	const int order = memcmp(&a->term, &b->term, sizeof(a->term));

	return order != 0 ? order
			  : (a->entry.position > b->entry.position) -
				(a->entry.position < b->entry.position);
}

void
postings_sort(struct buf *b)
{
	if (b->n > 0)
		qsort(b->p, postings_count(b), sizeof(struct posting),
		    compare_postings);
}

/* A double could not hold every integer that a reader may give. */
static bool
parse_integer(
    struct index_term *t, enum field_type type, size_t field, struct slice text)
{
	int64_t n;

	text = slice_trim(text);
	if (!json_int(slice_from(text, slice_starts(text, "+")), &n) ||
	    (type == FIELD_INT32 && (n < INT32_MIN || n > INT32_MAX)))
		return false;
	digest_bits(t, field, (uint64_t)n);
	return true;
}

bool
index_term_parse(struct index_term *t, const struct user_index *x, size_t field,
    struct slice text)
{
	const enum field_type type = x->fields[field].type;
	struct js_value string, v;
	bool is_valid;

	t->index = x->id;
	if (type == FIELD_INT32 || type == FIELD_INT64)
		return parse_integer(t, type, field, text);
	v = string = js_string(text);
	if (type == FIELD_DOUBLE && !js_has_failed(&v) &&
	    slice_trim(text).n > 0)
		v = js_to_number(&string);
	is_valid = fits_type(type, &v) && digest_value(t, x, field, &v);
	js_fini(&string);
	return is_valid;
}
