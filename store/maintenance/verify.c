#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/move.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"
#include "store/events/page.h"
#include "store/index/entry.h"
#include "store/maintenance/stray_segments.h"
#include "store/maintenance/verify.h"
#include "store/maintenance/verify_rows.h"
#include "store/maintenance/verify_summary.h"
#include "store/process/job_progress.h"
#include "store/process/transaction.h"

#define ROWS_AT_ONCE 2000

/* For the progress: a category, a type, and a correlation id. */
#define ENTRIES_PER_EVENT 3

/* Of the streams up to one. */
struct sums {
	uint64_t streams, events, removed, ids;
	uint64_t weight; /* see weigh() */
	char last[STREAM_MAX_META_NAME];
	size_t last_len;
};

struct check {
	struct verify *v;
	struct verify_segments *segments;
	struct verify_indexes *indexes;
	uint64_t end;     /* the next position */
	uint64_t next_id; /* the next stream's */
	uint64_t removed; /* events, by scavenging, when the check began */
	uint64_t skipped; /* positions that no event ever had */
	struct sums sums, before; /* the latter: of the earlier snapshots */
	bool are_sums_exact; /* nothing was written while they were added up */
	struct txn *tx;      /* while the streams are summed up */
	uint64_t from;       /* the next position to look at */
	uint64_t sound_end;  /* no segment is damaged below this position */
	bool is_second_pass; /* for the events that the summary suspects */

	/* One look at a part of a table. */
	bool may_have_gaps;
	uint64_t next; /* the position after it */
	uint64_t looked_at, gaps, weight;
	bool has_lost; /* a mended stub's streams count the bytes that were
			  there */
};

void
verify_add(struct verify *v, uint64_t work)
{
	v->work = MIN(v->work + work, v->all_work);
	if (v->work > 0)
		v->rows = (uint64_t)((double)v->work / (double)v->all_work *
				     (double)v->all);
	job_progress_update(v->job, v->work, v->all_work);
	if (v->on_progress != NULL)
		v->on_progress(v->arg, v);
}

/* Two sums of this differ if any stream has other bytes in them. */
static uint64_t
weigh(uint64_t stream_id, uint64_t bytes)
{
	return (stream_id * UINT64_C(0x9e3779b97f4a7c15) | 1) * bytes;
}

static enum err
check_name(struct check *c, struct slice name, const struct stream_record *s)
{
	char quoted[LOG_QUOTE_SIZE], back[STREAM_MAX_META_NAME];
	size_t n;
	enum err e;

	if ((e = tbl_streams_name(c->tx, s->id, back, &n)) != ERR_OK &&
	    e != ERR_CORRUPT)
		return e;
	if (e == ERR_CORRUPT || !slice_eq(slice(back, n), name))
		verify_fault(c->v,
		    "The id %" PRIu64
		    " of stream %s does not map back to that stream.",
		    s->id, log_quote(quoted, name));
	return ERR_OK;
}

/* A tbl_streams_each_f.  ERR_TOO_LARGE: enough streams for one snapshot. */
static enum err
add_stream(void *arg, struct slice name, const struct stream_record *s)
{
	struct check *c = arg;
	char quoted[LOG_QUOTE_SIZE];
	enum err e;

	if (name.n > sizeof(c->sums.last))
		return ERR_CORRUPT;
	if (s->id == 0 || s->id >= c->next_id)
		verify_fault(c->v,
		    "Stream %s has the id %" PRIu64
		    ", which was never assigned.",
		    log_quote(quoted, name), s->id);
	if (!verify_summary_add_record(c->v->summary, name, s) &&
	    (e = check_name(c, name, s)) != ERR_OK)
		return e;
	c->sums.streams++;
	c->sums.ids +=
	    (uint64_t)(s->last + 1) - s->forgotten + (s->is_deleted ? 1 : 0);
	if (s->first < 0 || s->first > s->last + 1)
		verify_fault(c->v,
		    "Stream %s ends at %" PRId64
		    ", but its events before %" PRId64 " were removed.",
		    log_quote(quoted, name), s->last, s->first);
	c->sums.events += (uint64_t)(s->last + 1) + (s->is_deleted ? 1 : 0);
	c->sums.removed += (uint64_t)s->first;
	c->sums.weight += weigh(s->id, s->bytes);
	memcpy(c->sums.last, name.p, c->sums.last_len = name.n);
	return c->sums.streams - c->before.streams < ROWS_AT_ONCE
		   ? ERR_OK
		   : ERR_TOO_LARGE;
}

/* One snapshot for all streams would outlast the undo log of a busy store. */
static enum err
add_streams(struct txn *tx, void *arg)
{
	struct check *c = arg;
	const struct tbl_streams_walk walk = {
	    .after = slice(c->before.last, c->before.last_len),
	    .each = add_stream,
	    .arg = c};
	struct counters now;
	uint64_t skipped;
	enum err e;

	c->sums = c->before;
	c->tx = tx;
	if ((e = tbl_counters_get(tx, &now)) != ERR_OK ||
	    (e = tbl_counters_get_skipped(tx, &skipped)) != ERR_OK)
		return e;
	c->are_sums_exact =
	    c->before.streams == 0 ||
	    (c->are_sums_exact && now.position == c->end &&
		now.removed == c->removed && now.stream_id == c->next_id);
	c->end = now.position;
	c->next_id = now.stream_id;
	c->removed = now.removed;
	c->skipped = skipped;
	return tbl_streams_each(tx, &walk);
}

static enum err
check_sums(struct check *c)
{
	enum err e;

	do {
		c->before = c->sums;
		e = verify_run(c->v, add_streams, c);
		verify_add(c->v,
		    (c->sums.streams - c->before.streams) * VERIFY_COST_STREAM);
	} while (e == ERR_TOO_LARGE);
	return e;
}

/*
 * An id may lead to an earlier event that has it as well, or had it before it
 * was removed: see rows_add().
 */
static enum err
check_double(
    struct txn *tx, struct check *c, const struct all_row *row, int64_t number)
{
	struct page *pg = page_new();
	struct event ev = {.number = row->number}, first = {.number = number};
	enum err e = tbl_events_get(tx, pg, row->stream_id, &ev);

	if (e == ERR_OK)
		e = tbl_events_get(tx, pg, row->stream_id, &first);
	if (e == ERR_OK && guid_cmp(&ev.id, &first.id) != 0)
		verify_fault(c->v,
		    "The id of the event at position %" PRIu64
		    " does not map back to that event.",
		    row->position);
	page_free(&pg);
	return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_OK : e;
}

/* Its stream must list the event, unless it has been removed meanwhile. */
static enum err
check_listed(struct txn *tx, struct check *c, const struct all_row *row)
{
	uint64_t position;
	enum err e =
	    tbl_events_position(tx, row->stream_id, row->number, &position);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (e == ERR_NO_EVENT || position != row->position)
		verify_fault(c->v,
		    "The event at position %" PRIu64
		    " is not listed there by its stream.",
		    row->position);
	return ERR_OK;
}

static enum err
check_id(struct txn *tx, struct check *c, const struct all_row *row,
    const struct guid *id)
{
	struct move move;
	int64_t number;
	enum err e = tbl_event_ids_get(tx, row->stream_id, id, &number);

	if (e == ERR_OK && number < row->number)
		return check_double(tx, c, row, number);
	if (e != ERR_NO_EVENT)
		return e;
	/* A move writes most ids after the events. */
	if ((e = tbl_move_get(tx, &move)) == ERR_NO_EVENT ||
	    (e == ERR_OK && !move.backfill.is_due))
		verify_fault(c->v,
		    "The id of the event at position %" PRIu64
		    " does not map back to that event.",
		    row->position);
	return e == ERR_NO_EVENT ? ERR_OK : e;
}

static void
check_number(
    struct check *c, const struct all_row *row, const struct stream_record *s)
{
	if (s->is_deleted && row->number == EVENT_NUMBER_TOMB)
		return;
	if (row->number > s->last)
		verify_fault(c->v,
		    "Position %" PRIu64 " has number %" PRId64
		    ", but its stream ends at %" PRId64 ".",
		    row->position, row->number, s->last);
	if (row->number < s->first)
		verify_fault(c->v,
		    "Position %" PRIu64 " has number %" PRId64
		    ", but its stream begins at %" PRId64 ".",
		    row->position, row->number, s->first);
}

static enum err
check_stream(struct txn *tx, struct check *c, const struct all_row *row,
    struct slice name)
{
	struct stream_record s;
	enum err e = tbl_streams_get(tx, name, &s);

	if (e == ERR_NO_STREAM || e == ERR_CORRUPT) {
		verify_fault(c->v,
		    "Position %" PRIu64
		    " refers to a stream that does not exist.",
		    row->position);
		return ERR_OK;
	}
	if (e != ERR_OK)
		return e;
	if (s.id != row->stream_id)
		verify_fault(c->v,
		    "Position %" PRIu64 " belongs to stream %" PRIu64
		    ", whose name maps to stream %" PRIu64 ".",
		    row->position, row->stream_id, s.id);
	check_number(c, row, &s);
	return ERR_OK;
}

/*
 * Count positions without an event.  If scavenging has removed events, or
 * positions were skipped, only their number can be checked.
 */
static void
add_gap(struct check *c, uint64_t from, uint64_t end)
{
	c->gaps += end - from;
	if (c->is_second_pass || c->may_have_gaps || from == end)
		return;
	if (end == c->end)
		verify_fault(c->v,
		    "There are no events from position %" PRIu64 " on.", from);
	else
		verify_fault(c->v,
		    "Positions %" PRIu64 " to %" PRIu64 " have no event.", from,
		    end - 1);
}

/* The record is used up by the last check, which may read other events. */
static enum err
look_up_record(struct txn *tx, struct check *c, const struct block_record *r)
{
	const struct all_row row = {
	    block_record_position(r), r->stream_id, r->number};
	struct event ev;
	enum err e;

	if ((e = check_listed(tx, c, &row)) != ERR_OK ||
	    (!c->is_second_pass &&
		(e = check_stream(tx, c, &row, r->stream)) != ERR_OK))
		return e;
	if (event_decode(&ev, r->event) == ERR_OK)
		return check_id(tx, c, &row, &ev.id);
	verify_fault(
	    c->v, "Position %" PRIu64 " has a damaged event.", row.position);
	return ERR_OK;
}

/* An event is looked up in one pass at most. */
static enum err
check_record(struct txn *tx, struct check *c, const struct block_record *r)
{
	struct verify_summary *summary = c->v->summary;
	const struct all_row row = {
	    block_record_position(r), r->stream_id, r->number};
	struct event ev;
	const bool is_whole = event_decode(&ev, r->event) == ERR_OK;
	const bool is_known = is_whole && verify_summary_has_stream(
					      summary, r->stream_id, r->stream);
	enum err e = ERR_OK;

	if (c->is_second_pass)
		return is_known && verify_summary_suspects(summary, &row)
			   ? look_up_record(tx, c, r)
			   : ERR_OK;
	verify_segments_add(c->segments, r);
	c->weight += weigh(r->stream_id, r->event.n);
	c->has_lost |= is_whole && (ev.flags & EVENT_LOST) != 0;
	ev.number = r->number;
	if (is_whole)
		e = verify_indexes_expect(c->indexes,
		    &(struct indexing_event){r->stream, r->stream_id, &ev});
	if (e != ERR_OK ||
	    (is_known && verify_summary_add_event(summary, &row, &ev.id)))
		return e;
	return look_up_record(tx, c, r);
}

static enum err
check_each(struct txn *tx, struct check *c)
{
	const uint64_t end = MIN(c->end, c->sound_end);
	struct block_record r;
	uint64_t position;
	enum err e = ERR_OK;

	c->next = c->from;
	c->looked_at = c->gaps = c->weight = 0;
	while (e == ERR_OK && c->looked_at < ROWS_AT_ONCE && c->next < end) {
		if ((e = event_log_next(tx, c->next, &r)) != ERR_OK &&
		    e != ERR_NO_EVENT)
			return e;
		if (e == ERR_NO_EVENT ||
		    (position = block_record_position(&r)) >= c->end) {
			add_gap(c, c->next, c->end);
			c->next = c->end;
			return ERR_OK;
		}
		add_gap(c, c->next, position);
		c->next = position + 1;
		c->looked_at++;
		e = check_record(tx, c, &r);
	}
	return e;
}

static enum err
check_rows(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct counters now;
	enum err e = tbl_counters_get(tx, &now);

	if (e != ERR_OK)
		return e;
	c->may_have_gaps = now.removed + c->skipped > 0;
	verify_summary_begin(c->v->summary);
	verify_indexes_begin(c->indexes, tx);
	return check_each(tx, c);
}

static enum err
check_next_rows(struct check *c)
{
	enum err e = verify_segments_advance(
	    c->segments, MIN(c->from + ROWS_AT_ONCE, c->end), &c->sound_end);

	if (e != ERR_OK || (e = verify_run(c->v, check_rows, c)) != ERR_OK)
		return e;
	c->from = c->next;
	verify_add(c->v, c->looked_at * VERIFY_COST_EVENT);
	verify_indexes_commit(c->indexes);
	return verify_summary_commit(c->v->summary);
}

static enum err
check_all_rows(struct check *c)
{
	uint64_t gaps = 0, weight = 0;
	enum err e = verify_indexes_start(&c->indexes, c->v, c->end);

	while (e == ERR_OK && c->from < c->end &&
	       (e = check_next_rows(c)) == ERR_OK) {
		c->v->events += c->looked_at;
		gaps += c->gaps;
		weight += c->weight;
	}
	c->gaps = gaps;
	if (e == ERR_OK && c->v->is_alone && !c->has_lost &&
	    weight != c->sums.weight)
		verify_fault(c->v,
		    "The events of some stream do not have the bytes that its "
		    "record says.");
	return e;
}

/* Not only a fault leads here: so do a scavenge, and two events with one id. */
static enum err
check_suspects(struct check *c)
{
	enum err e = ERR_OK;

	if (verify_summary_is_balanced(c->v->summary))
		return ERR_OK;
	c->v->all_work += c->v->events * VERIFY_COST_EVENT;
	c->is_second_pass = true;
	for (c->from = 0; e == ERR_OK && c->from < c->end;)
		e = check_next_rows(c);
	return e;
}

static enum err
check_ids(struct check *c)
{
	uint64_t n;
	enum err e = verify_ids(c->v, c->next_id, &n);

	/* A stream without any id in the table was not counted there. */
	if (e == ERR_OK && c->v->is_alone && n != c->sums.ids)
		verify_fault(c->v,
		    "There are %" PRIu64
		    " event ids, but there should be %" PRIu64 ".",
		    n, c->sums.ids);
	return e;
}

/*
 * Check that as many positions are empty as events were removed and positions
 * skipped.  If scavenging went on meanwhile, the number is between two.
 */
static enum err
check_gaps(struct check *c)
{
	struct counters now;
	enum err e = verify_run_locked(c->v, tbl_counters_read, &now);

	if (e != ERR_OK || now.removed + c->skipped == 0)
		return e;
	if ((c->gaps < c->removed + c->skipped ||
		c->gaps > now.removed + c->skipped) &&
	    verify_believe_totals(c->v))
		verify_fault(c->v,
		    "%" PRIu64 " positions have no event, but %" PRIu64
		    " events were removed.",
		    c->gaps - c->skipped, now.removed);
	return ERR_OK;
}

/* Check the number of streams, and the sum of their events. */
static void
check_totals(const struct check *c)
{
	if (c->sums.events + c->skipped != c->end)
		verify_fault(c->v,
		    "The streams have %" PRIu64
		    " events, but there are %" PRIu64 " positions.",
		    c->sums.events, c->end - c->skipped);
	if (c->sums.streams + 1 != c->next_id)
		verify_fault(c->v,
		    "There are %" PRIu64 " streams, but %" PRIu64
		    " stream ids were assigned.",
		    c->sums.streams, c->next_id - 1);
}

/*
 * Check that the streams miss as many events as were removed.  Numbers in gaps
 * count as such; they can only be compared if nothing was removed meanwhile.
 */
static enum err
check_missing(struct txn *tx, void *arg)
{
	const struct check *c = arg;
	struct counters now;
	uint64_t in_gaps;
	enum err e = tbl_counters_get(tx, &now);

	if (e == ERR_OK)
		e = verify_sum_gaps(tx, &in_gaps);
	if (e == ERR_OK && c->are_sums_exact && now.removed == c->removed &&
	    c->sums.removed + in_gaps != now.removed)
		verify_fault(c->v,
		    "The streams are missing %" PRIu64 " events, but %" PRIu64
		    " were removed.",
		    c->sums.removed + in_gaps, now.removed);
	return e;
}

/* Each event of the segments is listed, so any more in the lists are lost. */
static enum err
check_events(struct check *c)
{
	uint64_t listed;
	enum err e;

	if ((e = check_ids(c)) != ERR_OK ||
	    (e = verify_events(c->v, &listed)) != ERR_OK ||
	    (e = check_all_rows(c)) != ERR_OK ||
	    (e = check_gaps(c)) != ERR_OK || (e = check_suspects(c)) != ERR_OK)
		return e;
	if (c->v->is_alone && listed != c->v->events)
		verify_fault(c->v,
		    "The streams list %" PRIu64
		    " events, but the segments have %" PRIu64 ".",
		    listed, c->v->events);
	return ERR_OK;
}

static enum err
check_tables(struct check *c)
{
	struct verify *v = c->v;
	enum err e;

	if ((e = verify_collect_names(v)) != ERR_OK ||
	    (e = check_sums(c)) != ERR_OK)
		return e;
	v->streams = c->sums.streams;
	/* The ids of removed events stay. */
	v->all_work +=
	    (c->sums.ids - MIN(c->sums.ids, v->all)) * VERIFY_COST_ROW;
	if (c->are_sums_exact)
		check_totals(c);
	if ((e = check_events(c)) != ERR_OK ||
	    (e = verify_names(v)) != ERR_OK ||
	    (e = verify_counters(v)) != ERR_OK ||
	    (e = verify_run(v, check_missing, c)) != ERR_OK ||
	    (e = verify_indexes_compare(c->indexes)) != ERR_OK)
		return e;
	return verify_subscriptions(v);
}

/* A damaged block ends the other checks, but not that of the segments. */
static enum err
check_store(struct check *c)
{
	const enum err e = check_tables(c);
	enum err rest;

	if (e != ERR_OK && e != ERR_CORRUPT && e != ERR_IO)
		return e;
	c->v->is_complete = e == ERR_OK;
	rest = verify_segments_finish(c->segments, c->end);
	return rest != ERR_OK || verify_segments_are_damaged(c->segments) ? rest
									  : e;
}

/* A txn_body_f. */
static enum err
begin_progress(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct verify *v = c->v;
	struct counters now;
	enum err e;

	if ((e = tbl_counters_get(tx, &now)) != ERR_OK ||
	    (e = tbl_counters_get_skipped(tx, &c->skipped)) != ERR_OK)
		return e;
	c->end = now.position;
	c->next_id = now.stream_id;
	if (v->store != NULL && v->job == NULL)
		v->job = job_progress_begin(env_dir(tx->env), JOB_VERIFY);
	v->all = now.position - MIN(now.position, now.removed + c->skipped);
	v->all_work =
	    now.stream_id * (2 * VERIFY_COST_NAME + VERIFY_COST_STREAM) +
	    v->all * (2 * VERIFY_COST_ROW + VERIFY_COST_EVENT +
			 ENTRIES_PER_EVENT * VERIFY_COST_ENTRY);
	return ERR_OK;
}

static enum err
run_checks_once(struct verify *v)
{
	struct check c = {.v = v};
	enum err e;

	v->events = v->streams = v->faults = v->work = 0;
	v->is_complete = v->has_doubt = false;
	if ((e = verify_run(v, begin_progress, &c)) == ERR_OK &&
	    (e = verify_summary_new(&v->summary, c.next_id, v->all)) ==
		ERR_OK &&
	    (e = verify_segments_start(&c.segments, v)) == ERR_OK)
		e = check_store(&c);
	verify_indexes_free(&c.indexes);
	verify_segments_free(&c.segments);
	verify_summary_free(&v->summary);
	job_progress_end(&v->job);
	return e;
}

static enum err
run_checks(struct verify *v)
{
	enum err e;

	v->is_repeated = false;
	e = run_checks_once(v);
	v->is_repeated = e == ERR_OK && v->has_doubt && v->faults == 0;
	return v->is_repeated ? run_checks_once(v) : e;
}

enum err
verify_store(struct store *st, struct verify *v)
{
	v->store = st;
	return run_checks(v);
}

enum err
verify_env(struct env *env, struct verify *v)
{
	v->store = NULL;
	v->env = env;
	return run_checks(v);
}

/* A store of the first release has neither of the two later tables. */
bool
verify_tables_exist(const char *dir, struct verify *v)
{
	const bool has_later =
	    files_have(dir, tables_kind(TABLE_INDEXES)->file) ||
	    files_have(dir, tables_kind(TABLE_GROUPS)->file);
	const struct table_kind *kind;
	bool has_all = true;
	enum table t;

	for (t = 0; t < tables_count(); t++) {
		kind = tables_kind(t);
		if (files_have(dir, kind->file) ||
		    (kind->is_later && !has_later))
			continue;
		verify_fault(v, "The file %s/%s is missing.", dir, kind->file);
		has_all = false;
	}
	return has_all;
}

enum err
verify_files(const char *dir, struct verify *v)
{
	enum table t;
	enum err e = ERR_OK;

	for (t = 0; t < tables_count() && e == ERR_OK; t++) {
		e = env_verify_file(dir, t);
		if (e == ERR_CORRUPT) {
			verify_fault(v, "The file of table %s is damaged.",
			    tables_kind(t)->file);
			e = ERR_OK;
		}
	}
	return e;
}

/* A copy of a store in use comes with segments that it does not need. */
static enum err
check_strays(struct env *env, struct verify *v)
{
	char why[STRAY_WHY_SIZE];
	enum err e;

	if (files_have(env_dir(env), DATA_RESTORING))
		return stray_segments_discard(env, PERMIT_RESTORING);
	if ((e = stray_segments_check(env, why)) != ERR_CORRUPT)
		return e;
	verify_fault(v, "%s.", why);
	return ERR_OK;
}

static enum err
visit(const struct env_options *o, struct verify *v, bool is_walked)
{
	struct env *env;
	enum err e;

	if ((e = env_open(&env, o)) != ERR_OK)
		return e;
	v->is_recovered = true;
	if (is_walked && (e = verify_env(env, v)) == ERR_OK)
		e = check_strays(env, v);
	if (e == ERR_OK)
		e = env_checkpoint(env, 0);
	if (env_panicked(env))
		env_abandon(&env);
	else
		env_close(&env);
	return e;
}

/* Pages first: on a damaged one the library might loop, or wait for itself. */
enum err
verify_closed(const struct env_options *o, struct verify *v)
{
	struct env_options again = *o;
	enum err e;

	again.from_backup = false;
	v->is_alone = true;
	v->is_recovered = false;
	if ((e = visit(o, v, false)) != ERR_OK ||
	    (e = verify_files(o->dir, v)) != ERR_OK || v->faults > 0)
		return e;
	return visit(&again, v, true);
}
