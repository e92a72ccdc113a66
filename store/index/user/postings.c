#include "config.h"

#include <math.h>
#include <nettle/sha2.h>
#include <stdlib.h>

#include "lib/be.h"
#include "lib/json/string.h"
#include "store/events/tag.h"
#include "store/index/user/postings.h"
#include "store/index/user/registry.h"

#define INT64_END  0x1p63
#define FIRST_LONG 0x1p53 /* integers from here on share their doubles */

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

struct index_term
index_term_of_digits(const struct user_index *x, size_t field, int64_t long_id)
{
	struct index_term t = {.index = x->id};

	digest_bits(&t, USER_INDEX_MAX_FIELDS + field, (uint64_t)long_id);
	return t;
}

struct index_term
index_term_of_failure(const struct user_index *x, enum index_failure kind)
{
	return (struct index_term){
	    x->id + INDEX_FAILURES_OFFSET, {(unsigned char)kind}};
}

/* The greatest integers round to a double that is beyond them. */
static uint64_t
integer_bits(double number)
{
	return (uint64_t)(number < INT64_END ? (int64_t)number : INT64_MAX);
}

/* As in KurrentDB, an integer field cuts off a fraction. */
static bool
fits_type(enum field_type type, const struct js_value *v)
{
	int64_t exact;

	if (v->kind != (type == FIELD_STRING ? JS_STRING : JS_NUMBER))
		return false;
	if (type == FIELD_INT32)
		return v->number > INT32_MIN - 1.0 &&
		       v->number < INT32_MAX + 1.0;
	if (type == FIELD_INT64)
		return (v->number >= -INT64_END && v->number < INT64_END) ||
		       js_exact_integer(v, &exact);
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
			: integer_bits(number));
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
	bool has_greatest; /* an integer that rounds to 2^63 */
};

static void
add_term(const struct draft *d, struct index_term t)
{
	const struct posting p = {t, d->whole.entry};

	buf_add(d->postings, &p, sizeof(p));
}

static void
drop_event(struct draft *d)
{
	d->is_dropped = true;
	if (!buf_failed(d->postings))
		d->postings->n = d->begin;
}

static void
fail_event(struct draft *d, enum index_failure kind)
{
	drop_event(d);
	add_term(d, index_term_of_failure(d->index, kind));
}

/* For a function's result that the index cannot take. */
static void
reject_result(struct draft *d, const struct js_value *v)
{
	if (v->kind == JS_NO_MEMORY)
		buf_fail(d->postings);
	if (js_is_identical(v, &js_skip))
		drop_event(d);
	else
		fail_event(
		    d, v->kind == JS_THROWN ? INDEX_THREW : INDEX_WRONG_TYPE);
}

/* The projector gives a long integer a fraction if it knows its digits. */
static void
add_digits(const struct draft *d, size_t field, const struct js_value *v)
{
	int64_t id;

	if (d->index->is_compiled || fabs(v->number) < FIRST_LONG ||
	    slice_find(v->text, '.') == v->text.n || !js_exact_integer(v, &id))
		return;
	add_term(d, index_term_of_digits(d->index, field, 0));
	add_term(d, index_term_of_digits(d->index, field, id));
}

/* It takes the value. */
static void
add_value(struct draft *d, size_t field, struct js_value v)
{
	const enum field_type type = d->index->fields[field].type;
	struct index_term t = d->whole.term;

	if (js_is_nullish(&v))
		return;
	d->has_value = true;
	if (!fits_type(type, &v))
		reject_result(d, &v);
	else if (digest_value(&t, d->index, field, &v))
		add_term(d, t);
	if (type == FIELD_INT64 && !d->is_dropped) {
		d->has_greatest |= v.number >= INT64_END;
		add_digits(d, field, &v);
	}
	js_fini(&v);
}

static void
finish_draft(const struct draft *d)
{
	if (!d->is_dropped && (d->has_value || d->index->nfields == 0))
		add_term(d, d->whole.term);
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

bool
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
		return false;
	}
	if (x->filter != NULL)
		passes = js_call(x->filter, index_record_get, r);
	if (!js_has_failed(&passes) && !js_is_truthy(&passes))
		drop_event(&d);
	else if (passes.kind != JS_BOOLEAN)
		reject_result(&d, &passes);
	js_fini(&passes);
	for (i = 0; i < x->nfields && !d.is_dropped; i++)
		add_value(
		    &d, i, js_call(x->fields[i].selector, index_record_get, r));
	finish_draft(&d);
	return d.has_greatest;
}

void
postings_add_unreadable(struct buf *postings, const struct user_index *x,
    const struct indexing_event *ie)
{
	const struct posting p = {index_term_of_failure(x, INDEX_UNREADABLE),
	    {ie->event->position, ie->stream_id, ie->event->number}};

	buf_add(postings, &p, sizeof(p));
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
	for (i = 0; !d.is_dropped && json_iter_next(&it, &v); i++)
		if (v.kind >= JSON_KIND_ARRAY)
			fail_event(&d, v.kind == JSON_KIND_OBJECT
					   ? INDEX_THREW
					   : INDEX_WRONG_TYPE);
		else if (i < x->nfields)
			add_value(&d, i, js_from_json(v));
	finish_draft(&d);
	return d.is_dropped || i == x->nfields;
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

static bool
parse_integer(struct index_term *t, enum field_type type, size_t field,
    struct slice text, int64_t *long_id)
{
	int64_t n;

	text = slice_trim(text);
	if (!json_int(slice_from(text, slice_starts(text, "+")), &n) ||
	    (type == FIELD_INT32 && (n < INT32_MIN || n > INT32_MAX)))
		return false;
	digest_bits(t, field, integer_bits((double)n));
	if (fabs((double)n) >= FIRST_LONG)
		*long_id = n;
	return true;
}

bool
index_term_parse(struct index_term *t, const struct user_index *x, size_t field,
    struct slice text, int64_t *long_id)
{
	const enum field_type type = x->fields[field].type;
	struct js_value string, v;
	bool is_valid;

	t->index = x->id;
	*long_id = 0;
	if (type == FIELD_INT32 || type == FIELD_INT64)
		return parse_integer(t, type, field, text, long_id);
	v = string = js_string(text);
	if (type == FIELD_DOUBLE && !js_has_failed(&v) &&
	    slice_trim(text).n > 0)
		v = js_to_number(&string);
	is_valid = fits_type(type, &v) && digest_value(t, x, field, &v);
	js_fini(&string);
	return is_valid;
}
