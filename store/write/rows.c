#include "config.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/clock.h"
#include "store/access/defaults.h"
#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/switchover.h"
#include "store/events/event_record.h"
#include "store/events/field_erasure.h"
#include "store/events/link_format.h"
#include "store/events/name.h"
#include "store/index/content_keys.h"
#include "store/index/indexing.h"
#include "store/index/time_runs.h"
#include "store/read/stream.h"
#include "store/write/rows.h"

#define IDS_AT_ONCE 128

static enum err
read_state(struct rows *rs, struct txn *tx)
{
	enum err e;

	assert(tx->kind != TXN_READ);
	rs->tx = tx;
	rs->has_times = false;
	rs->skipped = rs->due_loss = 0;
	rs->lost = (struct position_range){0};
	if ((e = tbl_counters_get_for_update(tx, &rs->next)) != ERR_OK ||
	    (rs->next.floor != 0 &&
		(e = tbl_backup_get_due_loss(tx, &rs->due_loss)) != ERR_OK))
		return e;
	if (rs->indexing == NULL)
		return ERR_OK;
	e = tbl_time_runs_get(tx, &rs->times);
	if (e != ERR_OK && e != ERR_UNAVAILABLE && e != ERR_CORRUPT)
		return e;
	rs->has_times = e == ERR_OK && rs->times.end == rs->next.position;
	return indexing_begin(rs->indexing, tx, rs->next.position);
}

enum err
rows_begin(struct rows *rs, struct txn *tx)
{
	const enum err e = read_state(rs, tx);

	return e != ERR_OK || rs->is_upkeep || tx->kind == TXN_WRITE_LOCAL
		   ? e
		   : tbl_switchover_require_open(tx, NULL);
}

enum err
rows_end(struct rows *rs)
{
	uint64_t before;
	enum err e = ERR_OK;

	if (rs->skipped != 0 &&
	    (e = tbl_counters_get_skipped(rs->tx, &before)) == ERR_OK)
		e = tbl_counters_put_skipped(rs->tx, before + rs->skipped);
	rs->skipped = 0;
	if (e == ERR_OK && rs->lost.end != 0)
		e = tbl_backup_add_lost(rs->tx, rs->lost);
	if (e == ERR_OK && rs->indexing != NULL)
		e = indexing_end(rs->indexing, rs->next.position);
	rs->times.end = rs->next.position;
	if (e == ERR_OK && rs->has_times)
		e = tbl_time_runs_put(rs->tx, &rs->times);
	return e == ERR_OK ? tbl_counters_put(rs->tx, &rs->next) : e;
}

void
rows_assign_id(struct rows *rs, struct target *t)
{
	if (t->record.id == 0)
		t->record.id = rs->next.stream_id++;
}

enum err
rows_save(struct rows *rs, struct target *t)
{
	enum err e;

	rows_assign_id(rs, t);
	if (t->is_new) {
		e = tbl_streams_put_name(rs->tx, t->record.id, t->name);
		if (e != ERR_OK)
			return e;
		t->is_new = false;
	}
	return tbl_streams_put(rs->tx, t->name, &t->record);
}

/* Of two events with one id, only one has a row in the table of ids. */
static enum err
add_id(struct txn *tx, struct target *t, const struct rows_event *re)
{
	struct stream_record *r = &t->record;
	const struct guid *id = &re->event->id;
	int64_t older;
	enum err e = tbl_event_ids_insert(tx, r->id, id, re->number);

	if (e != ERR_TAKEN)
		return e;
	r->forgotten++;
	if (re->may_be_duplicate &&
	    ((e = tbl_event_ids_get(tx, r->id, id, &older)) != ERR_OK ||
		(e = target_check_shown(tx, t, older, re->created)) !=
		    ERR_NO_EVENT))
		return e;
	if ((e = tbl_event_ids_remove(tx, r->id, id)) != ERR_OK)
		return e;
	return tbl_event_ids_insert(tx, r->id, id, re->number);
}

/* The record of the stream that is written to is not in the table yet. */
static enum err
look_up(struct rows *rs, const struct target *t, struct slice name,
    struct stream *s)
{
	const struct stream_record *r = &t->record;
	struct settings settings = r->settings;
	struct settings_limits limits;
	enum err e;

	if (!slice_eq(name, t->name))
		return stream_lookup(rs->tx, name, s);
	if ((e = defaults_add_retention(rs->tx, name, &settings)) != ERR_OK)
		return e;
	limits = settings_limits(&settings, r->last, clock_now_ticks());
	s->id = r->id;
	s->first = MAX(limits.first, r->first);
	s->last = r->last;
	s->oldest = limits.oldest;
	return ERR_OK;
}

/* Whether a link that is about to be written leads to an event. */
static enum err
leads_to_event(
    struct rows *rs, const struct target *t, const struct event *ev, bool *does)
{
	struct stream s;
	struct slice name;
	int64_t number;
	enum err e;

	*does = false;
	if (!link_parse(ev, &number, &name))
		return ERR_OK;
	e = look_up(rs, t, name, &s);
	if (e == ERR_OK && (number < s.first || number > s.last))
		return ERR_OK;
	if (e == ERR_OK)
		e = time_runs_check_age(rs->tx, s.id, number, s.oldest);
	*does = e == ERR_OK;
	return e == ERR_NO_STREAM || e == ERR_DELETED || e == ERR_NO_EVENT
		   ? ERR_OK
		   : e;
}

/*
 * Find what the indexes need to know of the event.  It is flagged if it counts
 * (store/index/entry.h), so that whoever reads it later comes to the same
 * indexes.
 */
static enum err
describe(struct rows *rs, const struct target *t, const struct rows_event *re,
    struct event *ev)
{
	struct new_event *ne = re->event;
	bool counts;
	enum err e = event_decode(ev, slice(ne->record, ne->record_len));

	ev->number = re->number;
	if (e != ERR_OK || re->is_apart || !index_entry_may_be_of(t->name))
		return e;
	if (ne->keys != NULL)
		counts = ne->keys->needs_flag;
	else if (!slice_is(ev->type, LINK_TYPE))
		counts = index_entry_needs_flag(t->name, ev);
	else if ((e = leads_to_event(rs, t, ev, &counts)) != ERR_OK)
		return e;
	new_event_flag(ne, EVENT_LINK_COUNTS, counts);
	return event_decode(ev, slice(ne->record, ne->record_len));
}

static struct block_record
record_of(const struct target *t, int64_t number, const struct new_event *ne)
{
	return (struct block_record){
	    t->record.id, number, t->name, slice(ne->record, ne->record_len)};
}

enum err
rows_add(struct rows *rs, struct target *t, const struct rows_event *re)
{
	struct stream_record *r = &t->record;
	const uint64_t position = rows_next_position(rs, t->name);
	struct block_record record;
	bool is_indexed = rs->indexing != NULL;
	struct event ev;
	enum err e = ERR_OK;

	rows_assign_id(rs, t);
	new_event_place(re->event, position, re->created);
	if (is_indexed)
		e = describe(rs, t, re, &ev);
	record = record_of(t, re->number, re->event);
	if (e == ERR_OK)
		e = tbl_events_insert(rs->tx, &record);
	if (e == ERR_OK && re->number > t->claimed)
		e = add_id(rs->tx, t, re);
	if (e == ERR_OK && is_indexed)
		e = indexing_add(rs->indexing,
		    &(struct indexing_event){t->name, r->id, &ev},
		    re->event->keys);
	if (e != ERR_OK)
		return e;
	if (rs->has_times)
		time_runs_add(&rs->times, position, re->created);
	rs->next.position++;
	r->bytes += re->event->record_len;
	if (re->number == EVENT_NUMBER_TOMB)
		r->is_deleted = true;
	else
		r->last = re->number;
	return ERR_OK;
}

enum err
rows_replace(struct rows *rs, struct target *t, const struct event *before,
    const struct event *after)
{
	struct stream_record *r = &t->record;
	struct block_record record;
	struct new_event ne;
	enum err e = new_event_init(&ne, after);

	if (e != ERR_OK)
		return e;
	new_event_place(&ne, after->position, after->created);
	record = record_of(t, after->number, &ne);
	e = tbl_events_replace(rs->tx, &record);
	r->bytes = r->bytes - event_record_size(before) + ne.record_len;
	new_event_fini(&ne);
	if (e == ERR_OK && !event_has_erased_fields(t->name, after))
		e = tbl_backup_add_erasure(rs->tx, after);
	if (e != ERR_OK)
		return e;
	return indexing_erase(rs->indexing,
	    &(struct indexing_event){t->name, r->id, before},
	    &(struct indexing_event){t->name, r->id, after});
}

void
rows_seek(struct rows *rs, uint64_t position)
{
	rs->skipped += position - rs->next.position;
	rs->next.position = position;
}

void
rows_jump(struct rows *rs, struct position_range lost)
{
	assert(rs->lost.end == 0 && lost.end >= rs->next.position);
	rs->lost = lost;
	rows_seek(rs, lost.end + BACKUP_JUMP);
}

uint64_t
rows_next_position(struct rows *rs, struct slice stream)
{
	if (rs->next.floor != 0 && !rs->is_preserving &&
	    index_entry_may_be_of(stream)) {
		if (rs->next.floor > rs->next.position)
			rows_seek(rs, rs->next.floor);
		if (rs->due_loss != 0)
			rows_jump(rs, (struct position_range){rs->next.position,
					  rs->next.position + rs->due_loss});
		rs->next.floor = 0;
	}
	return rs->next.position;
}

enum err
rows_claim_ids(
    struct rows *rs, struct target *t, const struct new_event *events, size_t n)
{
	const struct stream_record *r = &t->record;
	const struct new_ids ids = {r->id, r->last + 1, events, n};
	enum err e;

	assert(r->id != 0);
	if ((e = tbl_event_ids_insert_all(rs->tx, &ids)) == ERR_OK)
		t->claimed = r->last + (int64_t)n;
	return e;
}

void
rows_defer_id(struct target *t, int64_t number)
{
	t->claimed = number;
	t->record.forgotten++;
}

enum err
rows_restore_id(struct rows *rs, struct target *t, const struct id_row *row)
{
	enum err e =
	    tbl_event_ids_insert(rs->tx, t->record.id, &row->id, row->number);

	t->record.forgotten -= e == ERR_OK;
	return e == ERR_TAKEN ? ERR_OK : e;
}

/*
 * Continue as if events with the numbers up to next had been there and were
 * removed: positions are counted by numbers.
 */
static void
skip_numbers(struct rows *rs, struct target *t, int64_t next)
{
	uint64_t n = (uint64_t)(next - t->record.last - 1);

	t->record.last = next - 1;
	t->record.forgotten += n;
	if (rs->is_preserving)
		rs->skipped -= n; /* they lie between the source's events */
	else
		rs->next.position += n;
	rs->next.removed += n;
}

void
rows_begin_at(struct rows *rs, struct target *t, int64_t first)
{
	assert(t->record.last < t->record.first);
	rows_assign_id(rs, t);
	t->record.first = first;
	skip_numbers(rs, t, first);
}

enum err
rows_leave_gap(struct rows *rs, struct target *t, int64_t next)
{
	struct events_gap gap = {t->record.last + 1, next - 1};

	assert(t->record.last >= t->record.first);
	skip_numbers(rs, t, next);
	return tbl_events_insert_gap(rs->tx, t->record.id, &gap);
}

/* Extend a gap over the one that has this number, if there is one. */
static enum err
extend_gap(
    struct txn *tx, uint64_t stream_id, int64_t number, struct events_gap *gap)
{
	struct events_gap other;
	const enum err e = tbl_events_find_gap(tx, stream_id, number, &other);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	gap->from = MIN(gap->from, other.from);
	gap->to = MAX(gap->to, other.to);
	return ERR_OK;
}

/* Readers take no lock, so the event goes last, and the new gap comes first. */
static enum err
replace_by_gap(struct txn *tx, uint64_t stream_id, int64_t number)
{
	struct events_gap gap = {number, number};
	enum err e;

	if ((e = extend_gap(tx, stream_id, number + 1, &gap)) != ERR_OK ||
	    (e = extend_gap(tx, stream_id, number - 1, &gap)) != ERR_OK ||
	    (e = tbl_events_insert_gap(tx, stream_id, &gap)) != ERR_OK)
		return e;
	if (gap.from < number)
		e = tbl_events_delete(tx, stream_id, number - 1);
	return e == ERR_OK ? tbl_events_delete(tx, stream_id, number) : e;
}

/* Give a gap these numbers, if there are any, and those of the gap behind. */
static enum err
insert_gap(struct txn *tx, uint64_t stream_id, struct events_gap gap)
{
	enum err e;

	if (gap.from > gap.to)
		return ERR_OK;
	e = extend_gap(tx, stream_id, gap.to + 1, &gap);
	return e == ERR_OK ? tbl_events_insert_gap(tx, stream_id, &gap) : e;
}

static enum err
make_room_for(struct txn *tx, struct stream_record *r, int64_t number)
{
	struct events_gap around = {r->last + 1, number};
	enum err e;

	if (number > r->last) {
		r->forgotten += (uint64_t)(number - r->last);
		r->last = number;
	} else if (number < r->first) {
		around = (struct events_gap){number, r->first - 1};
		r->first = number;
	} else if ((e = tbl_events_find_gap(tx, r->id, number, &around)) !=
		       ERR_OK ||
		   (e = tbl_events_delete(tx, r->id, around.to)) != ERR_OK) {
		return e == ERR_NO_EVENT ? ERR_TAKEN : e;
	}
	e = insert_gap(tx, r->id, (struct events_gap){around.from, number - 1});
	return e == ERR_OK ? insert_gap(tx, r->id,
				 (struct events_gap){number + 1, around.to})
			   : e;
}

enum err
rows_relist(struct rows *rs, struct target *t, const struct event *ev)
{
	struct stream_record *r = &t->record;
	struct new_event id = {.id = ev->id};
	enum err e = ERR_OK;

	if (ev->number == EVENT_NUMBER_TOMB) {
		r->is_deleted = true;
	} else {
		e = make_room_for(rs->tx, r, ev->number);
		r->forgotten--;
	}
	r->bytes += event_record_size(ev);
	if (e == ERR_OK)
		e = tbl_events_relist(
		    rs->tx, &(struct all_row){ev->position, r->id, ev->number});
	return e == ERR_OK ? add_id(rs->tx, t,
				 &(struct rows_event){
				     .event = &id, .number = ev->number})
			   : e;
}

enum err
rows_reindex_next(struct rows *rs)
{
	struct block_record r;
	struct event ev;
	enum err e = event_log_next(rs->tx, rs->next.position, &r);

	if (e != ERR_OK || (e = event_decode(&ev, r.event)) != ERR_OK)
		return e;
	ev.number = r.number;
	if (rs->has_times)
		time_runs_add(&rs->times, ev.position, ev.created);
	rs->next.position = ev.position + 1;
	return indexing_add(rs->indexing,
	    &(struct indexing_event){r.stream, r.stream_id, &ev}, NULL);
}

enum err
rows_remove(struct rows *rs, struct target *t, const struct event *ev)
{
	struct stream_record *r = &t->record;
	enum err e;

	assert(ev->number >= r->first && ev->number <= r->last);
	if (ev->number > r->first && (e = rows_remove_gap(rs, t)) != ERR_OK &&
	    e != ERR_NO_EVENT)
		return e;
	if (ev->number == r->first) {
		if ((e = rows_remove_first(rs, t, event_record_size(ev))) ==
		    ERR_OK)
			e = rows_remove_gap(rs, t);
		return e == ERR_NO_EVENT ? ERR_OK : e;
	}
	if (ev->number == r->last)
		return ERR_TAKEN;
	r->bytes -= event_record_size(ev);
	rs->next.removed++;
	return replace_by_gap(rs->tx, r->id, ev->number);
}

enum err
rows_remove_gap(struct rows *rs, struct target *t)
{
	struct stream_record *r = &t->record;
	struct events_gap gap;
	enum err e = tbl_events_find_gap(rs->tx, r->id, r->first, &gap);

	if (e == ERR_OK)
		e = tbl_events_delete(rs->tx, r->id, gap.to);
	if (e == ERR_OK)
		r->first = gap.to + 1;
	return e;
}

enum err
rows_remove_first(struct rows *rs, struct target *t, size_t bytes)
{
	struct stream_record *r = &t->record;
	enum err e = tbl_events_delete(rs->tx, r->id, r->first);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_CORRUPT : e;
	r->first++;
	r->bytes -= bytes;
	rs->next.removed++;
	return ERR_OK;
}

static enum err
undo_id(struct rows *rs, struct target *t, const struct event *ev)
{
	struct stream_record *r = &t->record;
	int64_t number;
	enum err e = tbl_event_ids_get(rs->tx, r->id, &ev->id, &number);

	if (e == ERR_NO_EVENT || (e == ERR_OK && number != ev->number)) {
		r->forgotten--;
		return ERR_OK;
	}
	return e == ERR_OK ? tbl_event_ids_remove(rs->tx, r->id, &ev->id) : e;
}

/* A gap that a scavenge has left still has the ids of its events. */
static enum err
forget_ids_from(struct txn *tx, struct stream_record *r, int64_t number)
{
	struct id_row at = {.stream_id = r->id}, rows[IDS_AT_ONCE];
	size_t i, n = IDS_AT_ONCE;
	enum err e = ERR_OK;

	while (e == ERR_OK && n == IDS_AT_ONCE && at.stream_id == r->id) {
		e = tbl_event_ids_read(tx, &at, rows, &n);
		for (i = 0; i < n && e == ERR_OK; i++) {
			if (rows[i].stream_id != r->id ||
			    rows[i].number < number)
				continue;
			e = tbl_event_ids_remove(tx, r->id, &rows[i].id);
			r->forgotten++;
		}
	}
	return e;
}

/* No stream ends with a gap. */
static enum err
undo_gap(struct rows *rs, struct stream_record *r)
{
	struct events_gap gap;
	uint64_t n;
	enum err e = r->last < r->first
			 ? ERR_NO_EVENT
			 : tbl_events_find_gap(rs->tx, r->id, r->last, &gap);

	if (e != ERR_OK)
		return e == ERR_NO_EVENT ? ERR_OK : e;
	if ((e = forget_ids_from(rs->tx, r, gap.from)) != ERR_OK)
		return e;
	n = (uint64_t)(gap.to - gap.from + 1);
	r->last = gap.from - 1;
	r->forgotten -= n;
	rs->next.removed -= n;
	rs->skipped += n;
	return tbl_events_delete(rs->tx, r->id, gap.to);
}

enum err
rows_undo(struct rows *rs, struct target *t, const struct event *ev)
{
	struct stream_record *r = &t->record;
	enum err e;

	if (ev->number != (r->is_deleted ? EVENT_NUMBER_TOMB : r->last))
		return ERR_CORRUPT;
	if ((e = undo_id(rs, t, ev)) != ERR_OK ||
	    (e = tbl_events_delete(rs->tx, r->id, ev->number)) != ERR_OK)
		return e;
	r->bytes -= event_record_size(ev);
	r->last -= !r->is_deleted;
	r->is_deleted = false;
	rs->skipped++;
	return undo_gap(rs, r);
}

enum err
rows_forget_ids(struct rows *rs, struct target *t, size_t *n)
{
	enum err e =
	    tbl_event_ids_forget(rs->tx, t->record.id, EVENT_NUMBER_TOMB, n);

	if (e == ERR_OK)
		t->record.forgotten += *n;
	return e;
}
