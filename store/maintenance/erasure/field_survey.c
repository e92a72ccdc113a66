#include "config.h"

#include "lib/encoding.h"
#include "lib/json/string.h"
#include "store/audit/record.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/maintenance/erasure/field_survey.h"
#include "store/process/transaction.h"

#define MAX_LISTED      1000
#define MAX_SHOWN       100 /* events before and after */
#define MAX_SHOWN_BYTES ((size_t)1 << 20)
#define MAX_VALUES      500 /* in a set: each is sought in every member */
#define MIN_SUBSTRING   4

/* It lasts until the next call. */
static struct slice
text_of(struct field_survey *s, struct json_value v)
{
	if (v.kind != JSON_KIND_STRING)
		return v.text;
	buf_reset(&s->text);
	json_unescape(&s->text, v.text);
	s->has_more |= buf_failed(&s->text);
	return buf_slice(&s->text);
}

static void
add_to_set(struct field_survey *s, json_t *set, struct slice value)
{
	if (json_object_getn(set, value.p, value.n) == NULL &&
	    (json_object_size(set) == MAX_VALUES ||
		json_object_setn_new_nocheck(
		    set, value.p, value.n, json_true()) != 0))
		s->has_more = true;
}

/* The on_value of a field_erasure. */
static void
collect_values(void *arg, struct json_value v)
{
	struct field_survey *s = arg;
	struct json_iter it;
	struct slice text;

	json_iter_init(&it, v);
	if (v.kind == JSON_KIND_OBJECT)
		while (json_iter_member(&it, &text, &v))
			collect_values(s, v);
	else if (v.kind == JSON_KIND_ARRAY)
		while (json_iter_next(&it, &v))
			collect_values(s, v);
	else if ((v.kind == JSON_KIND_STRING || v.kind == JSON_KIND_NUMBER) &&
		 (text = text_of(s, v)).n > 0) {
		add_to_set(s, s->values, text);
		if (s->has_more)
			add_to_set(s, s->own, text);
	}
}

static bool
holds_one_of(json_t *set, struct slice text)
{
	const char *value;
	json_t *unused;
	size_t n;

	json_object_keylen_foreach(set, value, n,
	    unused) if (n < MIN_SUBSTRING
			    ? slice_eq(text, slice(value, n))
			    : text.n >= n && memmem(text.p, text.n, value, n) !=
						 NULL) return true;
	return false;
}

/* Count a finding about the event in hand.  NULL: it is not to be listed. */
static json_t *
add_finding(struct field_survey *s, struct survey_findings *f, bool is_listed)
{
	const struct entry *e = s->entry;
	json_t *finding;

	if (f->n++ >= MAX_LISTED || !is_listed || e == NULL)
		return NULL;
	finding =
	    json_pack("{so sI so}", "stream", audit_text(e->stream), "number",
		(json_int_t)e->event.number, "type", audit_text(e->event.type));
	return json_array_append_new(f->listed, finding) == 0 ? finding : NULL;
}

static void
set_place(json_t *finding, const char *in, struct slice pointer)
{
	json_object_set_new(finding, "in", json_string(in));
	if (pointer.n > 0)
		json_object_set_new(finding, "field", audit_text(pointer));
}

static void
seek_in_text(struct field_survey *s, const char *in, struct slice text)
{
	if (holds_one_of(s->values, text) || holds_one_of(s->own, text))
		set_place(add_finding(s, &s->leftovers, true), in,
		    buf_slice(&s->path));
}

/* The path leads to v, and is the same afterwards. */
static void
seek_below(struct field_survey *s, const char *in, struct json_value v)
{
	const size_t n = s->path.n;
	struct json_iter it;
	struct slice name;
	int64_t i = 0;

	json_iter_init(&it, v);
	if (v.kind == JSON_KIND_STRING || v.kind == JSON_KIND_NUMBER)
		seek_in_text(s, in, text_of(s, v));
	while (it.kind == JSON_KIND_ARRAY && json_iter_next(&it, &v)) {
		buf_add_char(&s->path, '/');
		buf_add_int(&s->path, i++);
		seek_below(s, in, v);
		s->path.n = n;
	}
	while (
	    it.kind == JSON_KIND_OBJECT && json_iter_member(&it, &name, &v)) {
		json_pointer_add_name(&s->path, name);
		seek_in_text(s, in,
		    text_of(s, (struct json_value){JSON_KIND_STRING,
				   slice(name.p - 1, name.n + 2)}));
		seek_below(s, in, v);
		s->path.n = n;
	}
}

static void
seek_in_part(struct field_survey *s, const char *in, struct slice part)
{
	struct json_value v;

	buf_reset(&s->path);
	if (json_parse(&v, encoding_skip_bom(part), NULL))
		seek_below(s, in, v);
	else
		seek_in_text(s, in, part);
}

/* The on_missing of a field_erasure. */
static void
note_missing(void *arg, const struct erased_field *f, bool is_json)
{
	struct field_survey *s = arg;
	json_t *finding = add_finding(s, &s->skipped, true);

	set_place(finding, f->in_metadata ? "metadata" : "data", f->pointer);
	json_object_set_new(
	    finding, "why", json_string(is_json ? "noField" : "notJson"));
}

static json_t *
pack_content(const struct event *ev)
{
	return json_pack("{so so}", "data", audit_text(ev->data), "metadata",
	    audit_text(ev->metadata));
}

static void
note_change(struct field_survey *s, const struct event *after)
{
	const struct event *before = &s->entry->event;
	json_t *finding = add_finding(s, &s->changes,
	    s->request->is_dry_run && s->changes.n < MAX_SHOWN &&
		s->shown_bytes < MAX_SHOWN_BYTES);

	if (finding == NULL)
		return;
	s->shown_bytes += event_record_size(before);
	json_object_set_new(finding, "before", pack_content(before));
	json_object_set_new(finding, "after", pack_content(after));
}

/* False: it is wholly erased, or the error says why it cannot lose them. */
static bool
try_fields(struct field_survey *s, struct slice stream, struct event *ev)
{
	enum err e;

	if (erasure_is_done(stream, ev))
		return false;
	json_object_clear(s->own);
	if ((e = field_erasure_apply(&s->erasure, s->request->fields, ev)) !=
	    ERR_OK)
		s->error = e;
	return e == ERR_OK;
}

/* An erase_each_f for the first pass. */
static void
collect_event(void *arg, const struct entry *e)
{
	struct field_survey *s = arg;
	struct event ev = e->event;

	s->is_futile |= try_fields(s, e->stream, &ev);
}

enum err
field_survey_init(
    struct field_survey *s, struct store *st, const struct erase *request)
{
	struct erase first = *request;
	enum err e;

	*s = (struct field_survey){.changes.listed = json_array(),
	    .skipped.listed = json_array(),
	    .leftovers.listed = json_array(),
	    .request = request,
	    .erasure = {.on_value = collect_values, .arg = s},
	    .values = json_object(),
	    .own = json_object()};
	first.is_dry_run = true;
	first.each = collect_event;
	first.arg = s;
	e = erase_run(st, &first);
	s->is_futile &=
	    first.counts.events + first.counts.already_erased == 0 &&
	    !first.has_scavenged;
	s->erasure.on_missing = note_missing;
	return e == ERR_OK ? s->error : e;
}

void
field_survey_fini(struct field_survey *s)
{
	json_decref(s->changes.listed);
	json_decref(s->skipped.listed);
	json_decref(s->leftovers.listed);
	json_decref(s->values);
	json_decref(s->own);
	field_erasure_fini(&s->erasure);
	buf_fini(&s->path);
	buf_fini(&s->text);
}

bool
field_survey_add(struct field_survey *s, const struct entry *e)
{
	const struct field_erasure *x = &s->erasure;
	struct event after = e->event;

	s->entry = e;
	if (!try_fields(s, e->stream, &after))
		return true;
	if (x->found + x->missing == 0)
		json_object_set_new(add_finding(s, &s->skipped, true), "why",
		    json_string("noPersonalFields"));
	if (x->has_changed)
		note_change(s, &after);
	seek_in_part(s, "data", after.data);
	seek_in_part(s, "metadata", after.metadata);
	buf_reset(&s->path);
	seek_in_text(s, "stream", e->stream);
	seek_in_text(s, "type", after.type);
	return x->found > 0;
}

struct copy_lookup {
	const struct erasure_item *item;
	struct page *page;
	struct event event;
};

/* A txn_body_f. */
static enum err
read_copy(struct txn *tx, void *arg)
{
	struct copy_lookup *l = arg;
	struct stream_record r;
	const enum err e = tbl_streams_get(tx, l->item->stream, &r);

	page_reset(l->page);
	l->event.number = l->item->number;
	if (e != ERR_OK)
		return e == ERR_NO_STREAM ? ERR_NO_EVENT : e;
	return tbl_events_get(tx, l->page, r.id, &l->event);
}

/* What it finds in a copy is no finding of the survey's. */
static bool
can_keep_rest(struct field_survey *s, struct slice stream, struct event *copy)
{
	const uint64_t leftovers = s->leftovers.n;
	bool can;

	s->entry = NULL;
	s->erasure.on_missing = NULL;
	can = try_fields(s, stream, copy) && s->erasure.found > 0 &&
	      s->erasure.missing == 0;
	seek_in_part(s, "data", copy->data);
	seek_in_part(s, "metadata", copy->metadata);
	can = can && s->leftovers.n == leftovers;
	s->leftovers.n = leftovers;
	return can;
}

/* A result stream's name can go only once its events are wholly erased. */
enum err
field_survey_plan_copy(
    struct field_survey *s, struct store *st, struct erasure_item *item)
{
	struct copy_lookup l = {.item = item, .page = page_new()};
	enum err e = transaction_read(st, read_copy, &l);

	if (e == ERR_OK && !name_is_system(item->stream) &&
	    can_keep_rest(s, item->stream, &l.event)) {
		item->fields = field_list_for(s->request->fields, l.event.type);
		e = s->erasure.has_changed ? ERR_OK : ERR_NO_EVENT;
	}
	page_free(&l.page);
	return e;
}
