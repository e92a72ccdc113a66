#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/json/object.h"
#include "lib/json/string.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/events/field_erasure.h"
#include "store/events/page.h"
#include "store/maintenance/continuous_backup/main_line.h"
#include "store/maintenance/one_stream/erased_since.h"
#include "store/maintenance/one_stream/saved_stream.h"
#include "store/maintenance/one_stream/stored_events.h"
#include "store/process/transaction.h"
#include "store/write/erasure.h"

/* Ids and numbers are only compared for equality, so any order will do. */
static int
compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct guid));
}

static int
compare_numbers(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(int64_t));
}

/* Empty if the value is NULL. */
static struct slice
text_of(const json_t *string)
{
	return string != NULL ? slice(json_string_value(string),
				    json_string_length(string))
			      : slice("", 0);
}

/* Objects with "position" and "fields", the oldest first; NULL: none. */
static json_t *
lists_of(const struct erased_since *x, const struct guid *id)
{
	return json_object_getn(x->lists, (const char *)id, sizeof(*id));
}

/* *kept counts those of the saved stream's numbers that are still there. */
static enum err
add_stored(struct erased_since *x, struct slice stream, uint64_t *kept)
{
	struct stored_events w = {.store = x->store, .stream = stream};
	const struct event *ev;
	enum err e;

	*kept = 0;
	while ((e = stored_events_next(&w, &ev)) == ERR_OK) {
		if ((ev->flags & EVENT_ERASED) != 0)
			buf_add(&x->ids, &ev->id, sizeof(ev->id));
		x->has_partial |= event_has_erased_fields(stream, ev);
		*kept += ev->number >= x->saved->facts.first &&
			 ev->number <= x->saved->terms.last;
	}
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/* number -1: all events before the record. */
static void
add_fields_record(struct erased_since *x, const struct event *ev,
    struct slice fields, int64_t number)
{
	if (json_array_append_new(x->records,
		json_pack("{sI sI ss%}", "position", (json_int_t)ev->position,
		    "number", (json_int_t)number, "fields", fields.p,
		    fields.n)) != 0)
		buf_fail(&x->numbers);
}

/* False: the record does not say which events of the stream it is about. */
static bool
add_record(struct erased_since *x, const struct event *ev)
{
	struct json_value record, stream, fields;
	int64_t n;

	if (!json_parse(&record, ev->data, NULL))
		return false;
	stream = json_member(record, "stream");
	if (stream.kind != JSON_KIND_STRING)
		return json_member(record, "streamCategory").kind ==
		       JSON_KIND_STRING;
	if (!json_says(slice(stream.text.p + 1, stream.text.n - 2), x->source))
		return true;
	if (!json_int(json_member(record, "number").text, &n))
		n = EVENT_NUMBER_NONE;
	if ((fields = json_member(record, "fields")).text.n > 0)
		add_fields_record(x, ev, fields.text, n);
	else if (n == EVENT_NUMBER_NONE)
		x->all_before = MAX(x->all_before, ev->position);
	else
		buf_add(&x->numbers, &n, sizeof(n));
	return n <= x->saved->terms.last; /* a later one may be a copy */
}

static enum err
add_records(struct erased_since *x, bool *are_clear)
{
	struct stored_events w = {
	    .store = x->store, .stream = slice_str(ERASURE_STREAM)};
	const struct event *ev;
	enum err e;

	*are_clear = true;
	while ((e = stored_events_next(&w, &ev)) == ERR_OK)
		if (!add_record(x, ev) && ev->position >= x->saved->facts.end)
			*are_clear = false;
	stored_events_fini(&w);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

struct shipped {
	struct catalog catalog;
	struct erased_since *erased;
};

static void
name_list(void *arg, uint64_t index, char key[REPOSITORY_KEY_SIZE])
{
	const struct shipped *s = arg;

	blob_key(key, s->catalog.erasures[index].blob.id, 0);
}

static enum err
add_list(struct erased_since *x, const struct backup_erasure *record)
{
	if (lists_of(x, &record->id) == NULL)
		json_object_setn_new_nocheck(x->lists,
		    (const char *)&record->id, sizeof(record->id),
		    json_array());
	return json_array_append_new(lists_of(x, &record->id),
		   json_pack("{sI ss%}", "position",
		       (json_int_t)record->position, "fields", record->fields.p,
		       record->fields.n)) == 0
		   ? ERR_OK
		   : ERR_NO_MEMORY;
}

static enum err
take_records(struct erased_since *x, struct slice records)
{
	struct backup_erasure record;
	enum err e = ERR_OK;

	while (e == ERR_OK && backup_erasure_next(&records, &record))
		if (record.fields.n > 0)
			e = add_list(x, &record);
		else
			buf_add(&x->ids, &record.id, sizeof(record.id));
	return e;
}

static enum err
take_list(void *arg, uint64_t index, struct slice records)
{
	const struct shipped *s = arg;

	(void)index;
	return take_records(s->erased, records);
}

/* What a side line has erased does not concern this node. */
static enum err
add_shipped(struct erased_since *x, struct repository *r)
{
	struct shipped s = {.erased = x};
	const struct timeline *own;
	struct backup_state state;
	enum err e = transaction_read(x->store, tbl_backup_get, &state);

	if (e != ERR_OK)
		return e;
	e = catalog_load(r, &s.catalog);
	own = catalog_timeline(
	    &s.catalog, state.timeline != 0 ? state.timeline : state.parent);
	if (own != NULL)
		main_line_select_erasures(&s.catalog, own, own);
	if (e == ERR_OK)
		e = repository_download(
		    r, &(struct download){0, s.catalog.nerasures,
			   BLOB_MAX_CHUNK_BYTES, name_list, take_list, &s});
	catalog_fini(&s.catalog);
	if (e == ERR_OK)
		r->bucket.why[0] = '\0';
	return e;
}

/*
 * The lists add what 0.5 has erased, or a former main line.  They expire with
 * their snapshots, so they cover only a moment of the node's own backup.
 */
static enum err
add_listed(struct erased_since *x, bool *are_all)
{
	const struct saved_facts *f = &x->saved->facts;
	struct buf own = {0};
	enum err e = transaction_read(x->store, tbl_backup_all_erasures, &own);

	*are_all = f->keeps_erasures ||
		   (f->lists_erasures && x->backup != NULL && x->own == NULL);
	if (e == ERR_OK && x->backup != NULL &&
	    (e = add_shipped(x, x->backup)) == ERR_CORRUPT) {
		x->backup->bucket.why[0] = '\0';
		*are_all = f->keeps_erasures;
		e = ERR_OK;
	}
	if (e == ERR_OK && x->own != NULL)
		add_shipped(x, x->own);
	if (e == ERR_OK) /* last, since a later value replaces an earlier one */
		e = take_records(x, buf_slice(&own));
	buf_fini(&own);
	return e;
}

enum err
erased_since_load(struct erased_since *x)
{
	bool are_clear = false, are_listed = false;
	uint64_t kept, unused;
	enum err e;

	erased_since_fini(x);
	if (x->backup != NULL)
		x->backup->bucket.why[0] = '\0';
	x->lists = json_object();
	x->records = json_array();
	if ((e = add_listed(x, &are_listed)) != ERR_OK ||
	    (e = add_stored(x, x->source, &kept)) != ERR_OK ||
	    (!slice_eq(x->source, x->target) &&
		(e = add_stored(x, x->target, &unused)) != ERR_OK) ||
	    (e = add_records(x, &are_clear)) != ERR_OK ||
	    (e = buf_error(&x->ids)) != ERR_OK ||
	    (e = buf_error(&x->numbers)) != ERR_OK)
		return e;
	x->is_in_doubt =
	    !are_clear && !are_listed && kept < x->saved->facts.events;
	if (x->ids.n > 0)
		qsort(x->ids.p, x->ids.n / sizeof(struct guid),
		    sizeof(struct guid), compare_ids);
	if (x->numbers.n > 0)
		qsort(x->numbers.p, x->numbers.n / sizeof(int64_t),
		    sizeof(int64_t), compare_numbers);
	return ERR_OK;
}

bool
erased_since_has(const struct erased_since *x, const struct event *ev)
{
	return (ev->flags & EVENT_ERASED) != 0 ||
	       ev->position < x->all_before ||
	       (x->ids.n > 0 &&
		   bsearch(&ev->id, x->ids.p, x->ids.n / sizeof(ev->id),
		       sizeof(ev->id), compare_ids) != NULL) ||
	       (x->numbers.n > 0 &&
		   bsearch(&ev->number, x->numbers.p,
		       x->numbers.n / sizeof(ev->number), sizeof(ev->number),
		       compare_numbers) != NULL);
}

struct namesake {
	const struct erased_since *erased;
	uint64_t position;
};

/*
 * A txn_body_f.  ERR_TAKEN: the event there is of another stream, which may
 * have the same id.  One that is gone may have been an earlier restore's copy.
 */
static enum err
check_stream(struct txn *tx, void *arg)
{
	const struct namesake *n = arg;
	char raw[STREAM_MAX_META_NAME];
	struct slice name = {.p = raw};
	struct all_row row;
	enum err e;

	if ((e = tbl_all_get(tx, n->position, &row)) != ERR_OK ||
	    (e = tbl_streams_name(tx, row.stream_id, raw, &name.n)) != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	return slice_eq(name, n->erased->source) ||
		       slice_eq(name, n->erased->target)
		   ? ERR_OK
		   : ERR_TAKEN;
}

static enum err
merge_lists(
    const struct erased_since *x, const struct event *ev, struct buf *list)
{
	struct namesake n = {.erased = x};
	const json_t *each;
	size_t i;
	enum err e;

	json_array_foreach(lists_of(x, &ev->id), i, each) {
		n.position = (uint64_t)object_int(each, "position");
		e = n.position == ev->position
			? ERR_OK
			: transaction_read(x->store, check_stream, &n);
		if (e == ERR_OK)
			field_list_merge(
			    list, text_of(json_object_get(each, "fields")));
		else if (e != ERR_TAKEN)
			return e;
	}
	return buf_error(list);
}

struct original {
	struct slice stream;
	struct page *page;
	struct event event;
};

/* A txn_body_f. */
static enum err
read_original(struct txn *tx, void *arg)
{
	struct original *o = arg;
	struct stream_record r;
	const enum err e = tbl_streams_get(tx, o->stream, &r);

	page_reset(o->page);
	return e == ERR_OK ? tbl_events_get(tx, o->page, r.id, &o->event) : e;
}

/* Records can be lost, so add whatever else the node's own event lacks. */
static enum err
merge_unrecorded(
    const struct erased_since *x, const struct event *saved, struct buf *list)
{
	struct original o = {x->source, page_new(), {.number = saved->number}};
	struct field_erasure trial = {0};
	struct event copy = *saved;
	struct buf rest = {0};
	enum err e = transaction_read(x->store, read_original, &o);

	if (e == ERR_OK && guid_cmp(&o.event.id, &saved->id) == 0 &&
	    event_has_erased_fields(x->source, &o.event) &&
	    (e = field_erasure_apply(&trial, buf_slice(list), &copy)) ==
		ERR_OK &&
	    (e = field_list_between(&rest, &copy, &o.event,
		 event_has_erased_fields(x->source, saved)
		     ? FIELD_VALUES_NULLED
		     : FIELD_VALUES_TAKEN)) == ERR_OK)
		field_list_merge(list, buf_slice(&rest));
	buf_fini_part(&rest, list);
	field_erasure_fini(&trial);
	page_free(&o.page);
	return e == ERR_OK || e == ERR_NO_EVENT || e == ERR_NO_STREAM
		   ? buf_error(list)
		   : e;
}

enum err
erased_since_fields(
    const struct erased_since *x, const struct event *ev, struct buf *list)
{
	const json_t *record;
	int64_t number;
	size_t i;
	enum err e;

	buf_reset(list);
	json_array_foreach(x->records, i, record)
		if ((number = object_int(record, "number")) == ev->number ||
		    (number == EVENT_NUMBER_NONE &&
			(int64_t)ev->position < object_int(record, "position")))
			field_list_merge(list,
			    field_list_for(
				text_of(json_object_get(record, "fields")),
				ev->type));
	e = merge_lists(x, ev, list);
	return e == ERR_OK && x->has_partial ? merge_unrecorded(x, ev, list)
					     : e;
}

void
erased_since_fini(struct erased_since *x)
{
	json_decref(x->lists);
	json_decref(x->records);
	x->lists = x->records = NULL;
	x->has_partial = false;
	buf_fini(&x->ids);
	buf_fini(&x->numbers);
	x->ids = x->numbers = (struct buf){0};
	x->all_before = 0;
}
