/*
 * The step of rebuild.h that keeps a repair from showing what was erased.
 *
 * Until its segment is written anew, an erased event is hidden only by a row.
 * That row may be lost, and a backup or the log may have an older copy.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/json/string.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/tables/events.h"
#include "store/events/field_erasure.h"
#include "store/index/cursor.h"
#include "store/index/entry.h"
#include "store/index/settings.h"
#include "store/maintenance/repair/rebuild.h"
#include "store/write/erasure.h"

/* Beyond the record of an erasure: its list, its audit record, and spare. */
#define POSITIONS_OF_CHANGE 8

/* A stream's events from a number on, of which some are to be erased. */
struct erasure_walk {
	uint64_t stream_id;
	int64_t number;
	uint64_t end;   /* only those below this position */
	int64_t events; /* at most so many */
	char *fields;   /* which they lose; NULL: everything */
};

struct erasure_records {
	int64_t number;     /* of the next one in $erasures */
	uint64_t announced; /* events that they say were erased */
	uint64_t tags_end;  /* the position of the last one without a stream */
	struct buf walks;   /* each a struct erasure_walk */

	/* Erasures of fields count in none of those. */
	struct slice rows;  /* of backup_rows.h, still to be repeated */
	uint64_t rows_from; /* older erasures have lost their rows */
	bool has_fields;    /* some have been repeated */
	bool has_unknown;   /* an older one names no stream */
};

static int64_t
count_in(struct json_value record, const char *member, int64_t otherwise)
{
	int64_t n;

	return json_int(json_member(record, member).text, &n) ? n : otherwise;
}

static enum err
plan_erasure(struct rebuild *rb, struct erasure_records *all,
    struct json_value record, uint64_t position)
{
	const struct json_value stream = json_member(record, "stream");
	const struct slice fields = json_member(record, "fields").text;
	struct erasure_walk w = {.number = count_in(record, "number", 0),
	    .end = position,
	    .events = count_in(record, "events", 0) +
		      count_in(record, "alreadyErased", 0)};
	struct stream_record r = {0};
	struct buf name = {0};
	enum err e = ERR_NO_STREAM;

	if (fields.n > 0 &&
	    (w.events == 0 || all->rows_from <= position + POSITIONS_OF_CHANGE))
		return ERR_OK;
	if (fields.n == 0)
		all->announced += (uint64_t)count_in(record, "events", 0);
	if (stream.kind == JSON_KIND_STRING)
		json_unescape(&name, stream.text);
	else if (fields.n > 0)
		all->has_unknown = true;
	else
		all->tags_end = position;
	if (buf_failed(&name))
		e = ERR_NO_MEMORY;
	else if (name.n > 0 && name.n <= STREAM_MAX_NAME)
		e = tbl_streams_get(rb->rows.tx, buf_slice(&name), &r);
	buf_fini(&name);
	if (e != ERR_OK || (count_in(record, "number", r.first) < r.first))
		return e == ERR_NO_STREAM ? ERR_OK : e;
	w.stream_id = r.id;
	if (fields.n > 0) { /* its counts leave out events that lack them */
		w.fields = xstrndup(fields.p, fields.n);
		w.events = count_in(record, "number", -1) < 0 ? INT64_MAX : 1;
	}
	buf_add(&all->walks, &w, sizeof(w));
	return buf_error(&all->walks);
}

/* A rebuild_step_f.  erase.h says what the records are. */
static enum err
read_next_record(struct rebuild *rb, void *arg)
{
	struct erasure_records *all = arg;
	struct json_value record;
	struct stream_record r;
	struct event ev;
	enum err e =
	    tbl_streams_get(rb->rows.tx, slice_str(ERASURE_STREAM), &r);

	if (e != ERR_OK ||
	    (e = rebuild_read_from(rb, &r, all->number, &ev)) != ERR_OK)
		return (rb->is_done = e == ERR_NO_STREAM || e == ERR_NO_EVENT)
			   ? ERR_OK
			   : e;
	all->number = ev.number + 1;
	return json_parse(&record, ev.data, NULL)
		   ? plan_erasure(rb, all, record, ev.position)
		   : ERR_OK;
}

static enum err
erase_again(struct rebuild *rb, struct target *t, const struct event *ev)
{
	enum err e;

	if (erasure_is_done(t->name, ev) ||
	    !erasure_is_allowed(t->name, ev->number))
		return ERR_OK;
	if ((e = erasure_erase_event(&rb->rows, t,
		 &(struct erasure_item){
		     .stream = t->name, .number = ev->number},
		 rb->page)) != ERR_OK)
		return e;
	rb->erased++;
	return rows_save(&rb->rows, t);
}

static enum err
erase_fields_again(struct rebuild *rb, struct target *t, const struct event *ev,
    const char *fields)
{
	const struct erasure_item item = {
	    t->name, ev->number, field_list_for(slice_str(fields), ev->type)};
	enum err e;

	if (item.fields.n == 0 || !erasure_is_allowed(t->name, ev->number))
		return ERR_OK;
	e = erasure_erase_event(&rb->rows, t, &item, rb->page);
	return e == ERR_OK ? rows_save(&rb->rows, t) : e;
}

/* A rebuild_step_f. */
static enum err
erase_next_of_stream(struct rebuild *rb, void *arg)
{
	struct erasure_walk *w = arg;
	struct named_target t;
	struct event ev;
	enum err e = rebuild_load(rb, w->stream_id, &t);

	if (e == ERR_OK)
		e = rebuild_read_from(rb, &t.target.record, w->number, &ev);
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((rb->is_done =
		    e != ERR_OK || ev.position >= w->end || w->events <= 0))
		return ERR_OK;
	w->number = ev.number + 1;
	w->events--;
	return w->fields != NULL
		   ? erase_fields_again(rb, &t.target, &ev, w->fields)
		   : erase_again(rb, &t.target, &ev);
}

/* ERR_TAKEN: the index of the event's first tag by this rule lacks it. */
static enum err
check_tag_listed(struct rebuild *rb, const struct index_rules *rules, size_t i,
    const struct indexing_event *ie)
{
	struct buf text = {0};
	struct index_placing p = {
	    .text = &text, .tag_rules = &rules->tag_rules};
	struct index_cursor c = {.tx = rb->rows.tx};
	enum err e = index_entry_find(c.tx, &rules->rules[i], ie, &p);

	c.key = p.key;
	if (e == ERR_OK && (e = index_cursor_open(&c)) == ERR_OK &&
	    (e = index_cursor_seek(&c, p.entry.position)) == ERR_OK &&
	    (c.is_done || index_cursor_entry(&c)->position != p.entry.position))
		e = ERR_TAKEN;
	if (buf_failed(&text))
		e = ERR_NO_MEMORY;
	buf_fini(&text);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

/*
 * A rebuild_step_f, through all streams.  No record has the value of an erased
 * tag, but only an erasure takes an existing event out of a tag's index.
 */
static enum err
erase_next_if_unlisted(struct rebuild *rb, void *arg)
{
	struct erasure_walk *w = arg;
	struct index_rules rules;
	struct named_target t;
	struct event ev;
	uint64_t unused;
	size_t i;
	enum err e;

	if ((rb->is_done =
		    w->events <= 0 || w->stream_id >= rb->rows.next.stream_id))
		return ERR_OK;
	if ((e = rebuild_load(rb, w->stream_id, &t)) == ERR_OK)
		e = rebuild_read_from(rb, &t.target.record, w->number, &ev);
	if (e == ERR_NO_EVENT || (e == ERR_OK && ev.position >= w->end)) {
		w->stream_id++;
		w->number = 0;
		return ERR_OK;
	}
	if (e != ERR_OK ||
	    (e = index_settings_read(rb->rows.tx, &rules)) != ERR_OK)
		return e;
	w->number = ev.number + 1;
	/* The value that has replaced a field is in no index. */
	if (event_has_erased_fields(t.target.name, &ev) &&
	    (e = tbl_backup_get_fields(
		 rb->rows.tx, ev.position, &unused, NULL)) != ERR_NO_EVENT)
		return e;
	e = ERR_OK;
	for (i = 0; e == ERR_OK && i < rules.n; i++)
		if (rules.rules[i].kind == INDEX_TAG &&
		    ev.position < rules.filled[i])
			e = check_tag_listed(rb, &rules, i,
			    &(struct indexing_event){
				t.target.name, w->stream_id, &ev});
	if (e != ERR_TAKEN)
		return e;
	w->events -= !erasure_is_done(t.target.name, &ev);
	return erase_again(rb, &t.target, &ev);
}

/* A rebuild_step_f. */
static enum err
report_if_excess(struct rebuild *rb, void *arg)
{
	const struct stream_excess *stream = arg;
	struct named_target t;
	const enum err e = rebuild_load(rb, stream->id, &t);

	rb->is_done = true;
	if (e == ERR_OK && t.target.record.bytes > stream->old_bytes)
		repair_report_add(rb->repair->report.losses,
		    "Erased events of %.*s may be back: repeat the erasure.",
		    (int)t.target.name.n, t.name);
	return e;
}

static enum err
repeat_tag_erasures(struct rebuild *rb, const struct erasure_records *all)
{
	const bool has_indexes =
	    rb->keeps_indexes &&
	    repair_source_trusts(rb->sources, TABLE_INDEXES);
	struct erasure_walk w = {.stream_id = 1,
	    .end = all->tags_end,
	    .events = (int64_t)(all->announced - rb->erased)};
	const enum err e = has_indexes
			       ? rebuild_write(rb, erase_next_if_unlisted, &w)
			       : ERR_OK;

	/* Even whole indexes tell nothing of a tag whose rule is gone. */
	if (w.events > 0)
		repair_report_add(has_indexes && rb->has_all_streams
				      ? rb->repair->report.notes
				      : rb->repair->report.losses,
		    "Up to %" PRId64
		    " erased event(s) may be back, unless they "
		    "were scavenged. Repeat the erasures that " ERASURE_STREAM
		    " records without a stream: it does not keep their tags.",
		    w.events);
	return e;
}

static enum err
repeat_erasures(struct rebuild *rb, struct erasure_records *all)
{
	struct stream_excess *excess = (void *)rb->excess_streams.p;
	struct erasure_walk *walks = (void *)all->walks.p;
	const uint64_t before = rb->erased;
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; e == ERR_OK && i < all->walks.n / sizeof(*walks); i++)
		if (walks[i].fields == NULL)
			e = rebuild_write(rb, erase_next_of_stream, &walks[i]);
	if (e == ERR_OK && all->tags_end > 0 && rb->erased < all->announced)
		e = repeat_tag_erasures(rb, all);
	for (i = 0; e == ERR_OK && i < rb->excess_streams.n / sizeof(*excess);
	     i++)
		e = rebuild_write(rb, report_if_excess, &excess[i]);
	if (rb->erased > before)
		repair_report_add(rb->repair->report.notes,
		    "%" PRIu64 " event(s) were erased again. Their data is in "
		    "the files until the next `rillctl purge`.",
		    rb->erased - before);
	return e;
}

/* A rebuild_step_f. */
static enum err
repeat_next_row(struct rebuild *rb, void *arg)
{
	struct erasure_records *all = arg;
	struct slice rest = all->rows;
	struct backup_erasure x;
	uint64_t end;
	enum err e = ERR_OK;

	rb->is_done = !backup_erasure_next(&rest, &x);
	if (!rb->is_done && x.fields.n > 0 &&
	    (e = tbl_backup_get_fields(rb->rows.tx, x.position, &end, NULL)) ==
		ERR_OK) {
		all->rows_from = MIN(all->rows_from, end);
		e = erasure_repeat(&rb->rows, &x, rb->page);
	}
	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	all->rows = rest;
	return ERR_OK;
}

/* A rebuild_step_f. */
static enum err
list_rows(struct rebuild *rb, void *records)
{
	rb->is_done = true;
	return tbl_backup_all_erasures(rb->rows.tx, records);
}

/*
 * Each event's row says exactly what it has lost.  $erasures makes up for rows
 * that this repair or an earlier one could not save.
 */
static enum err
repeat_rows(struct rebuild *rb, struct erasure_records *all)
{
	struct buf records = {0};
	enum err e = rebuild_write(rb, list_rows, &records);

	all->rows = buf_slice(&records);
	if (e == ERR_OK)
		e = rebuild_write(rb, repeat_next_row, all);
	buf_fini(&records);
	all->has_fields = all->rows_from != UINT64_MAX;
	if (!repair_source_trusts(rb->sources, TABLE_INDEXES))
		all->rows_from = UINT64_MAX;
	return e;
}

static enum err
repeat_field_erasures(struct rebuild *rb, struct erasure_records *all)
{
	struct erasure_walk *walks = (void *)all->walks.p;
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; e == ERR_OK && i < all->walks.n / sizeof(*walks); i++)
		if (walks[i].fields != NULL) {
			all->has_fields = true;
			e = rebuild_write(rb, erase_next_of_stream, &walks[i]);
		}
	if (all->has_unknown)
		repair_report_add(rb->repair->report.losses,
		    "Erased fields may be back. Repeat the erasures of fields "
		    "that " ERASURE_STREAM " records without a stream.");
	else if (all->has_fields)
		repair_report_add(rb->repair->report.notes,
		    "Erased fields stay erased, but may be in the files again "
		    "until the next `rillctl purge`.");
	return e;
}

enum err
erasures_repeat_all(struct rebuild *rb)
{
	struct erasure_records all = {.rows_from = UINT64_MAX};
	struct erasure_walk *walks;
	size_t i;
	enum err e;

	if (rb->excess_streams.n == 0 && !rb->gathering->has_old_copies &&
	    repair_source_trusts(rb->sources, TABLE_SEGMENTS))
		return ERR_OK;
	if ((e = repeat_rows(rb, &all)) == ERR_OK &&
	    (e = rebuild_write(rb, read_next_record, &all)) == ERR_OK &&
	    (e = repeat_field_erasures(rb, &all)) == ERR_OK &&
	    (rb->erased < all.announced || rb->excess_streams.n > 0))
		e = repeat_erasures(rb, &all);
	walks = (void *)all.walks.p;
	for (i = 0; i < all.walks.n / sizeof(*walks); i++)
		free(walks[i].fields);
	buf_fini(&all.walks);
	return e;
}
