#include "config.h"

#include <ctype.h>
#include <string.h>

#include "lib/encoding.h"
#include "lib/hash.h"
#include "lib/json/string.h"
#include "store/audit/record.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/events/page.h"
#include "store/maintenance/erasure/field_survey.h"
#include "store/process/transaction.h"
#include "store/projections/traces.h"

#define MAX_LISTED      1000
#define MAX_SHOWN       100 /* events before and after */
#define MAX_SHOWN_BYTES ((size_t)1 << 20)
#define MAX_KEPT        100000

/* It lasts until the next call. */
static struct slice
text_of(struct field_survey *s, struct json_value v)
{
	if (v.kind != JSON_KIND_STRING)
		return v.text;
	buf_reset(&s->text);
	json_unescape(&s->text, v.text);
	if (buf_failed(&s->text))
		s->error = ERR_NO_MEMORY;
	return buf_slice(&s->text);
}

static struct json_value
as_string(struct slice raw_name)
{
	return (struct json_value){
	    JSON_KIND_STRING, slice(raw_name.p - 1, raw_name.n + 2)};
}

static bool
is_identifier(struct slice name)
{
	size_t i = 0;

	while (i < name.n && (isalnum((unsigned char)name.p[i]) ||
				 name.p[i] == '_' || name.p[i] == '$'))
		i++;
	return i == name.n && (i == 0 || !isdigit((unsigned char)name.p[0]));
}

static void
add_value(struct field_survey *s, struct slice value)
{
	if (!s->has_more)
		s->has_more = !value_set_add(&s->values, value);
	if (s->has_more)
		value_set_add(&s->own, value);
}

/* The on_value of a field_erasure. */
static void
collect_values(void *arg, struct json_value v)
{
	struct field_survey *s = arg;
	struct json_iter it;
	struct slice name;

	json_iter_init(&it, v);
	if (v.kind == JSON_KIND_STRING || v.kind == JSON_KIND_NUMBER)
		add_value(s, text_of(s, v));
	while (it.kind == JSON_KIND_ARRAY && json_iter_next(&it, &v))
		collect_values(s, v);
	while (
	    it.kind == JSON_KIND_OBJECT && json_iter_member(&it, &name, &v)) {
		if (!is_identifier(name))
			add_value(s, text_of(s, as_string(name)));
		collect_values(s, v);
	}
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
	if (value_set_is_in(s->has_more ? &s->own : &s->values, text))
		set_place(add_finding(s, &s->leftovers, true), in,
		    buf_slice(&s->path));
}

/* Remember what an event keeps; or count what only a copy has. */
static void
note_kept(struct field_survey *s, struct slice text, size_t *strangers)
{
	const uint64_t hash = hash_bytes(0, text);
	const char *key = (const char *)&hash;

	if (s->entry == NULL)
		*strangers += text.n > 0 && json_object_getn(s->kept, key,
						sizeof(hash)) == NULL;
	else if (json_object_size(s->kept) < MAX_KEPT)
		json_object_setn_new_nocheck(
		    s->kept, key, sizeof(hash), json_true());
}

/* A boolean says something only together with its name. */
static void
note_boolean(struct field_survey *s, struct json_value v)
{
	size_t at = s->path.n;

	while (at > 0 && s->path.p[--at] != '/')
		continue;
	buf_reset(&s->text);
	buf_add_slice(&s->text, slice_from(buf_slice(&s->path), at));
	buf_add_slice(&s->text, v.text);
	note_kept(s, buf_slice(&s->text), &s->strangers);
}

static void seek_below(struct field_survey *, const char *, struct json_value);

/* A string may be JSON itself, in which an escape hides a value. */
static void
seek_in_scalar(struct field_survey *s, const char *in, struct json_value v)
{
	const uint64_t before = s->leftovers.n;
	const struct slice text = text_of(s, v);
	struct buf inner = {0};

	note_kept(s, text, &s->strangers);
	seek_in_text(s, in, text);
	if (s->leftovers.n > before || slice_find(text, '\\') == text.n)
		return;
	buf_add_slice(&inner, text);
	if (buf_failed(&inner))
		s->error = ERR_NO_MEMORY;
	else if (json_parse(&v, buf_slice(&inner), NULL))
		seek_below(s, in, v);
	buf_fini(&inner);
}

/* The path leads to v, and is the same afterwards. */
static void
seek_below(struct field_survey *s, const char *in, struct json_value v)
{
	const size_t n = s->path.n;
	const bool has_stamp =
	    s->entry == NULL && n == 0 && strcmp(in, "metadata") == 0;
	struct json_iter it;
	struct slice name;
	int64_t i = 0;

	json_iter_init(&it, v);
	if (v.kind == JSON_KIND_STRING || v.kind == JSON_KIND_NUMBER)
		seek_in_scalar(s, in, v);
	if (v.kind == JSON_KIND_BOOL)
		note_boolean(s, v);
	while (it.kind == JSON_KIND_ARRAY && json_iter_next(&it, &v)) {
		buf_add_char(&s->path, '/');
		buf_add_int(&s->path, i++);
		seek_below(s, in, v);
		s->path.n = n;
	}
	while (
	    it.kind == JSON_KIND_OBJECT && json_iter_member(&it, &name, &v)) {
		if (has_stamp && traces_is_provenance(name))
			continue;
		json_pointer_add_name(&s->path, name);
		note_kept(s, name,
		    is_identifier(name) ? &s->strange_names : &s->strangers);
		seek_in_text(s, in, text_of(s, as_string(name)));
		seek_below(s, in, v);
		s->path.n = n;
	}
}

static void
seek_in_part(struct field_survey *s, const char *in, struct slice part)
{
	struct json_value v;

	buf_reset(&s->path);
	if (json_parse(&v, encoding_skip_bom(part), NULL)) {
		seek_below(s, in, v);
	} else {
		note_kept(s, part, &s->strangers);
		seek_in_text(s, in, part);
	}
}

static void
seek_in_names(struct field_survey *s, const struct entry *e)
{
	s->entry = e;
	buf_reset(&s->path);
	seek_in_text(s, "stream", e->stream);
	seek_in_text(s, "type", e->event.type);
}

/* The on_missing of a field_erasure. */
static void
note_missing(void *arg, const struct erased_field *f, enum field_absence why)
{
	static const char *const names[] = {[FIELD_NOT_THERE] = "noField",
	    [FIELD_NOT_IN_ALL] = "notInAll",
	    [FIELD_NOT_JSON] = "notJson"};
	struct field_survey *s = arg;
	json_t *finding = add_finding(s, &s->skipped, true);

	set_place(finding, f->in_metadata ? "metadata" : "data", f->pointer);
	json_object_set_new(finding, "why", json_string(names[why]));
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
	value_set_clear(&s->own);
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

	if (!try_fields(s, e->stream, &ev)) {
		s->has_lost_before = true;
		return;
	}
	s->found += s->erasure.found;
	s->missing += s->erasure.missing;
	s->has_lost_before |= event_has_erased_fields(e->stream, &e->event) &&
			      s->erasure.replaced < s->erasure.found;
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
	    .unchecked.listed = json_array(),
	    .request = request,
	    .erasure = {.on_value = collect_values, .arg = s},
	    .kept = json_object()};
	first.is_dry_run = true;
	first.each = collect_event;
	first.arg = s;
	e = erase_run(st, &first);
	s->is_futile = s->missing > 0 && s->found == 0 && !first.has_scavenged;
	return e == ERR_OK ? s->error : e;
}

void
field_survey_fini(struct field_survey *s)
{
	json_decref(s->changes.listed);
	json_decref(s->skipped.listed);
	json_decref(s->leftovers.listed);
	json_decref(s->unchecked.listed);
	value_set_fini(&s->values);
	value_set_fini(&s->own);
	json_decref(s->kept);
	field_erasure_fini(&s->erasure);
	buf_fini(&s->path);
	buf_fini(&s->text);
}

void
field_survey_add(struct field_survey *s, const struct entry *e)
{
	const struct field_erasure *x = &s->erasure;
	struct event after = e->event;

	s->entry = e;
	s->erasure.on_missing = note_missing;
	if (!try_fields(s, e->stream, &after))
		return;
	if (x->found + x->missing == 0)
		json_object_set_new(add_finding(s, &s->skipped, true), "why",
		    json_string("noPersonalFields"));
	if (x->has_changed)
		note_change(s, &after);
	seek_in_part(s, "data", after.data);
	seek_in_part(s, "metadata", after.metadata);
	seek_in_names(s, e);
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
	const struct field_erasure *x = &s->erasure;
	const uint64_t leftovers = s->leftovers.n;
	bool can;

	s->entry = NULL;
	s->strangers = s->strange_names = 0;
	s->erasure.on_missing = NULL;
	if (!try_fields(s, stream, copy))
		return false;
	if (!slice_is(copy->type, LINK_TYPE))
		seek_in_part(s, "data", copy->data);
	seek_in_part(s, "metadata", copy->metadata);
	can = s->leftovers.n == leftovers &&
	      (s->strangers == 0 || (event_has_erased_fields(stream, copy) &&
					x->found > 0 && x->missing == 0));
	s->leftovers.n = leftovers;
	return can;
}

/* A result stream's name can go only once its events are wholly erased. */
enum err
field_survey_plan_copy(
    struct field_survey *s, struct store *st, struct erasure_item *item)
{
	struct copy_lookup l = {.item = item, .page = page_new()};
	struct entry copy = {.stream = item->stream};
	enum err e = transaction_read(st, read_copy, &l);
	bool keeps_rest = false;

	copy.event = l.event;
	if (e == ERR_OK && !name_is_system(item->stream)) {
		keeps_rest = can_keep_rest(s, item->stream, &l.event);
		seek_in_names(s, &copy);
	}
	if (keeps_rest) {
		if ((s->has_lost_before || s->has_more) &&
		    s->strangers + s->strange_names > 0)
			add_finding(s, &s->unchecked, true);
		item->fields = field_list_for(s->request->fields, l.event.type);
		e = s->erasure.has_changed ? ERR_OK : ERR_NO_EVENT;
	}
	s->entry = NULL;
	page_free(&l.page);
	return s->error != ERR_OK ? s->error : e;
}
