#include "config.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "lib/log.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/txn.h"
#include "store/events/page.h"
#include "store/maintenance/verify.h"
#include "store/maintenance/verify_rows.h"
#include "store/process/transaction.h"

#define ROWS_AT_ONCE 2000

/* How many times all events, or about as many rows, are walked over. */
#define WALKS 4

/* How often a part that looks damaged is looked at. */
#define LOOKS 4

struct check {
	struct verify *v;
	uint64_t end;     /* the next position */
	uint64_t next_id; /* the next stream's */
	uint64_t removed; /* events, by scavenging, when the check began */
	uint64_t skipped; /* positions that no event ever had */
	uint64_t sum;     /* of the streams' events */
	uint64_t sum_removed;
	uint64_t sum_ids;
	struct txn *tx; /* while the streams are summed up */
	uint64_t from;  /* the next row to look at */
	uint64_t streams;

	/* One look at a part of a table. */
	bool is_sure;  /* the last look: a fault is believed */
	bool in_doubt; /* something looks damaged */
	uint64_t looked_at, gaps;
};

void
verify_fault(struct verify *v, const char *fmt, ...)
{
	char sentence[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(sentence, sizeof(sentence), fmt, ap);
	va_end(ap);
	v->faults++;
	v->on_fault(v->arg, sentence);
}

enum err
verify_run(struct verify *v, txn_body_f *body, void *arg)
{
	return v->store != NULL ? transaction_read(v->store, body, arg)
				: txn_run_once(v->env, TXN_READ, body, arg);
}

void
verify_add(struct verify *v, uint64_t rows)
{
	v->rows += rows;
	if (v->on_progress != NULL)
		v->on_progress(v->arg, v);
}

/*
 * Whether what looks damaged is a fault.  These tables are read as they are at
 * the moment, and scavenging may just be removing the rows that belong
 * together.  So a part that looks damaged is looked at again first.
 */
static bool
is_fault(struct check *c)
{
	c->in_doubt = true;
	return c->is_sure;
}

static enum err
add_stream(void *arg, struct slice name, const struct stream_record *s)
{
	struct check *c = arg;
	char quoted[LOG_QUOTE_SIZE], back[STREAM_MAX_META_NAME];
	size_t n;
	enum err e;

	if (s->id == 0 || s->id >= c->next_id)
		verify_fault(c->v,
		    "Stream %s has the id %" PRIu64
		    ", which was never assigned.",
		    log_quote(quoted, name), s->id);
	if ((e = tbl_streams_name(c->tx, s->id, back, &n)) != ERR_OK &&
	    e != ERR_CORRUPT)
		return e;
	if (e == ERR_CORRUPT || !slice_eq(slice(back, n), name))
		verify_fault(c->v,
		    "The id %" PRIu64
		    " of stream %s does not map back to that stream.",
		    s->id, log_quote(quoted, name));
	c->streams++;
	c->sum_ids +=
	    (uint64_t)(s->last + 1) - s->forgotten + (s->is_deleted ? 1 : 0);
	if (s->first < 0 || s->first > s->last + 1)
		verify_fault(c->v,
		    "Stream %s ends at %" PRId64
		    ", but its events before %" PRId64 " were removed.",
		    log_quote(quoted, name), s->last, s->first);
	c->sum += (uint64_t)(s->last + 1) + (s->is_deleted ? 1 : 0);
	c->sum_removed += (uint64_t)s->first;
	return ERR_OK;
}

static enum err
check_sums(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct tbl_streams_walk walk = {.each = add_stream, .arg = c};
	struct counters counters;
	enum err e;

	c->sum = c->sum_removed = c->sum_ids = c->streams = c->v->faults = 0;
	c->tx = tx;
	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = tbl_counters_get_skipped(tx, &c->skipped)) != ERR_OK)
		return e;
	c->end = counters.position;
	c->next_id = counters.stream_id;
	c->removed = counters.removed;
	return tbl_streams_each(tx, &walk);
}

/* Report a row without an event, unless both have been removed meanwhile. */
static enum err
check_absence(struct txn *tx, struct check *c, const struct all_row *row)
{
	struct all_row now;
	enum err e = tbl_all_get(tx, row->position, &now);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if (e == ERR_NO_EVENT)
		c->gaps++;
	else if (is_fault(c))
		verify_fault(c->v,
		    "Position %" PRIu64
		    " refers to an event that does not exist.",
		    row->position);
	return ERR_OK;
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
	if (e == ERR_OK && guid_cmp(&ev.id, &first.id) != 0 && is_fault(c))
		verify_fault(c->v,
		    "The id of the event at position %" PRIu64
		    " does not map back to that event.",
		    row->position);
	page_free(&pg);
	return e == ERR_NO_EVENT || e == ERR_CORRUPT ? ERR_OK : e;
}

/* Check that the event has the row's position, and an id that leads to it. */
static enum err
check_event(
    struct txn *tx, struct check *c, const struct all_row *row, struct page *pg)
{
	struct event ev = {.number = row->number};
	int64_t number;
	enum err e;

	e = tbl_events_get(tx, pg, row->stream_id, &ev);
	if (e == ERR_NO_EVENT)
		return check_absence(tx, c, row);
	if (e == ERR_CORRUPT && is_fault(c))
		verify_fault(c->v,
		    "Position %" PRIu64 " refers to a damaged event.",
		    row->position);
	if (e != ERR_OK)
		return e == ERR_CORRUPT ? ERR_OK : e;
	if (ev.position != row->position && is_fault(c))
		verify_fault(c->v,
		    "The event at position %" PRIu64
		    " records its position as %" PRIu64 ".",
		    row->position, ev.position);
	e = tbl_event_ids_get(tx, row->stream_id, &ev.id, &number);
	if (e == ERR_OK && number < row->number)
		return check_double(tx, c, row, number);
	if (e == ERR_NO_EVENT && is_fault(c))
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
	if (row->number > s->last && is_fault(c))
		verify_fault(c->v,
		    "Position %" PRIu64 " has number %" PRId64
		    ", but its stream ends at %" PRId64 ".",
		    row->position, row->number, s->last);
	if (row->number < s->first && is_fault(c))
		verify_fault(c->v,
		    "Position %" PRIu64 " has number %" PRId64
		    ", but its stream begins at %" PRId64 ".",
		    row->position, row->number, s->first);
}

static enum err
check_stream(struct txn *tx, struct check *c, const struct all_row *row)
{
	struct stream_record s;
	enum err e = verify_find_stream(tx, row->stream_id, &s);

	if (e == ERR_NO_STREAM) {
		if (is_fault(c))
			verify_fault(c->v,
			    "Position %" PRIu64
			    " refers to a stream that does not exist.",
			    row->position);
		return ERR_OK;
	}
	if (e != ERR_OK)
		return e;
	if (s.id != row->stream_id && is_fault(c))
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
	if (c->removed + c->skipped > 0 || from == end || !is_fault(c))
		return;
	if (end == c->end)
		verify_fault(c->v,
		    "There are no events from position %" PRIu64 " on.", from);
	else
		verify_fault(c->v,
		    "Positions %" PRIu64 " to %" PRIu64 " have no event.", from,
		    end - 1);
}

static enum err
check_each(struct txn *tx, struct check *c, struct all_row *rows, size_t n)
{
	struct page *pg = page_new();
	uint64_t expected = c->from;
	size_t i;
	enum err e = ERR_OK;

	c->gaps = 0;
	for (i = 0; i < n && rows[i].position < c->end && e == ERR_OK; i++) {
		add_gap(c, expected, rows[i].position);
		page_reset(pg);
		if ((e = check_event(tx, c, &rows[i], pg)) == ERR_OK)
			e = check_stream(tx, c, &rows[i]);
		expected = rows[i].position + 1;
	}
	/* No rows are left before the end. */
	if (n < ROWS_AT_ONCE || (n > 0 && rows[n - 1].position >= c->end)) {
		add_gap(c, expected, c->end);
		expected = c->end;
	}
	c->looked_at = i;
	c->from = e == ERR_OK ? expected : c->from;
	page_free(&pg);
	return e;
}

/* Look at a part that seems damaged again, from the same position on. */
static enum err
settle(struct txn *tx, struct check *c, uint64_t from)
{
	if (!c->in_doubt || c->is_sure)
		return ERR_OK;
	c->from = from;
	c->is_sure = tx->tries + 1 >= LOOKS;
	return ERR_DEADLOCK;
}

static enum err
check_rows(struct txn *tx, void *arg)
{
	struct check *c = arg;
	struct all_row *rows = xmalloc(ROWS_AT_ONCE * sizeof(*rows));
	size_t n = ROWS_AT_ONCE;
	uint64_t from = c->from;
	struct counters counters;
	/* The streams' records must be as old as what is read as it is. */
	enum err e = tbl_counters_get(tx, &counters);

	c->in_doubt = false;
	if (e == ERR_OK)
		e = tbl_all_read(tx, c->from, rows, &n);
	if (e == ERR_OK)
		e = check_each(tx, c, rows, n);
	if (e == ERR_OK)
		e = settle(tx, c, from);
	free(rows);
	return e;
}

static enum err
check_all_rows(struct check *c)
{
	uint64_t gaps = 0;
	enum err e = ERR_OK;

	while (c->from < c->end && e == ERR_OK) {
		c->is_sure = false;
		if ((e = verify_run(c->v, check_rows, c)) == ERR_OK) {
			c->v->events += c->looked_at;
			verify_add(c->v, c->looked_at);
			gaps += c->gaps;
		}
	}
	c->gaps = gaps;
	return e;
}

static enum err
check_ids(struct check *c)
{
	uint64_t n;
	enum err e = verify_ids(c->v, c->next_id, &n);

	/* A stream without any id in the table was not counted there. */
	if (e == ERR_OK && c->v->is_alone && n != c->sum_ids)
		verify_fault(c->v,
		    "There are %" PRIu64
		    " event ids, but there should be %" PRIu64 ".",
		    n, c->sum_ids);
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
	enum err e = verify_run(c->v, tbl_counters_read, &now);

	if (e != ERR_OK || now.removed + c->skipped == 0)
		return e;
	if (c->gaps < c->removed + c->skipped ||
	    c->gaps > now.removed + c->skipped)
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
	if (c->sum + c->skipped != c->end)
		verify_fault(c->v,
		    "The streams have %" PRIu64
		    " events, but there are %" PRIu64 " positions.",
		    c->sum, c->end - c->skipped);
	if (c->streams + 1 != c->next_id)
		verify_fault(c->v,
		    "There are %" PRIu64 " streams, but %" PRIu64
		    " stream ids were assigned.",
		    c->streams, c->next_id - 1);
}

/*
 * Check that the streams miss as many events as were removed.  Numbers in gaps
 * count as such; they can only be compared if nothing was removed meanwhile.
 */
static enum err
check_missing(struct check *c, uint64_t in_gaps)
{
	struct counters now = {.removed = c->removed};
	enum err e = ERR_OK;

	if (in_gaps > 0)
		e = verify_run(c->v, tbl_counters_read, &now);
	if (e == ERR_OK && now.removed == c->removed &&
	    c->sum_removed + in_gaps != now.removed)
		verify_fault(c->v,
		    "The streams are missing %" PRIu64 " events, but %" PRIu64
		    " were removed.",
		    c->sum_removed + in_gaps, now.removed);
	return e;
}

static enum err
run_checks(struct verify *v)
{
	struct check c = {.v = v};
	uint64_t in_gaps;
	enum err e;

	v->events = v->streams = v->faults = 0;
	if ((e = verify_run(v, check_sums, &c)) != ERR_OK)
		return e;
	v->streams = c.streams;
	v->all = WALKS * c.end;
	check_totals(&c);
	if ((e = check_all_rows(&c)) != ERR_OK ||
	    (e = check_gaps(&c)) != ERR_OK || (e = check_ids(&c)) != ERR_OK)
		return e;
	/* From here on, rows that should not be there. */
	if ((e = verify_names(v)) != ERR_OK ||
	    (e = verify_counters(v)) != ERR_OK ||
	    (e = verify_events(v, &in_gaps)) != ERR_OK ||
	    (e = check_missing(&c, in_gaps)) != ERR_OK ||
	    (e = verify_indexes(v)) != ERR_OK)
		return e;
	return verify_subscriptions(v);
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

static enum err
visit(const struct env_options *o, struct verify *v, bool is_walked)
{
	struct env *env;
	enum err e;

	if ((e = env_open(&env, o)) != ERR_OK)
		return e;
	v->is_recovered = true;
	if (is_walked)
		e = verify_env(env, v);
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
