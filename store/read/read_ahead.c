#include "config.h"

#include <stdatomic.h>

#include "store/bdb/env_tables.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/read/read_ahead.h"
#include "store/read/stream.h"
#include "store/write/erasure.h"

#define SLOTS 1500

/* Live readers have fewer places left, and would find little to copy. */
#define MIN_PLACES 256

/* A walk that skips more of a stream's events would use few of the copies. */
#define MAX_STEP 4

/* Of larger records, too few fit into a run. */
#define MAX_RECORD 1000

/*
 * How often in a row a slot's copies may be of no use before they are dropped.
 * Streams that share a slot, and readers at different places, would otherwise
 * drop each other's.
 */
#define MAX_MISSES 16

static struct slot {
	atomic_bool is_busy;
	unsigned int misses;
	uint64_t stream_id;            /* 0: none */
	int64_t number;                /* of the event that was read last */
	size_t copies;                 /* records of its run that may be used */
	struct read_ahead_stamp stamp; /* of those */
} slots[SLOTS];

/*
 * One for each slot, but apart, so that a run takes no memory before it is
 * used.  From malloc() they took twice as much: each thread has its own heap.
 */
static struct events_run runs[SLOTS];

static struct events_run *
run_of(const struct slot *s)
{
	return &runs[s - slots];
}

struct read_ahead
read_ahead_begin(const struct txn *tx, int64_t places_left)
{
	return (struct read_ahead){
	    .is_on = tx->kind == TXN_READ && places_left >= MIN_PLACES};
}

/*
 * Each transaction of an erasure either appends to its stream, or skips a
 * position (erasure.h).  Replicas have these rows too, unlike wake-ups.
 */
static enum err
read_stamp(struct read_ahead *ra, struct txn *tx)
{
	struct stream_record erasures;
	struct counters counters;
	uint64_t skipped;
	enum err e;

	if (ra->stamp.opening != 0)
		return ERR_OK;
	e = tbl_streams_get(tx, slice_str(ERASURE_STREAM), &erasures);
	if (e == ERR_NO_STREAM)
		tbl_streams_init(&erasures);
	else if (e != ERR_OK)
		return e;
	if ((e = tbl_counters_get(tx, &counters)) != ERR_OK ||
	    (e = tbl_counters_get_skipped(tx, &skipped)) != ERR_OK ||
	    (e = stream_end(tx, &ra->end)) != ERR_OK)
		return e;
	ra->stamp = (struct read_ahead_stamp){.opening = env_opening(tx->env),
	    .removed = counters.removed,
	    .skipped = skipped,
	    .last_erasure = erasures.last};
	return ERR_OK;
}

static bool
is_current(const struct slot *s, const struct read_ahead *ra)
{
	const struct read_ahead_stamp *a = &s->stamp, *b = &ra->stamp;

	return a->opening == b->opening && a->removed == b->removed &&
	       a->skipped == b->skipped && a->last_erasure == b->last_erasure;
}

static void
drop_copies(struct slot *s)
{
	s->copies = 0;
	s->misses = 0;
}

/* The table has no versions: an append or an erasure may yet be undone. */
static bool
is_committed(const struct read_ahead *ra, struct slice record)
{
	struct event ev;

	return event_decode(&ev, record) == ERR_OK && ev.position < ra->end &&
	       (ev.flags & EVENT_ERASED) == 0;
}

static enum err
make_copies(
    struct read_ahead *ra, struct slot *s, const struct read_ahead_request *req)
{
	struct events_run *run = run_of(s);
	enum err e;

	drop_copies(s);
	run->first = req->event->number;
	if ((e = read_stamp(ra, req->tx)) != ERR_OK ||
	    (e = tbl_events_read_run(req->tx, req->stream_id, run)) != ERR_OK)
		return e;
	s->stamp = ra->stamp;
	while (s->copies < run->n &&
	       is_committed(ra, tbl_events_run_record(run, s->copies)))
		s->copies++;
	return ERR_OK;
}

static bool
has_copy(const struct slot *s, const struct read_ahead_request *req)
{
	return s->copies > 0 && s->stream_id == req->stream_id &&
	       (uint64_t)(req->event->number - run_of(s)->first) < s->copies;
}

static bool
comes_back(const struct slot *s, const struct read_ahead_request *req)
{
	return s->stream_id == req->stream_id &&
	       req->event->number > s->number &&
	       req->event->number - s->number <= MAX_STEP;
}

/* Drop copies that are out of date, and make one of the event if that pays. */
static enum err
prepare(
    struct read_ahead *ra, struct slot *s, const struct read_ahead_request *req)
{
	enum err e;

	if (s->copies > 0 && (e = read_stamp(ra, req->tx)) != ERR_OK)
		return e;
	if (s->copies > 0 && !is_current(s, ra))
		drop_copies(s);
	if (has_copy(s, req))
		return ERR_OK;
	if (comes_back(s, req))
		return make_copies(ra, s, req);
	if (s->copies > 0 && ++s->misses > MAX_MISSES)
		drop_copies(s);
	return ERR_OK;
}

static enum err
read_copy(struct slot *s, const struct read_ahead_request *req)
{
	const struct events_run *run = run_of(s);
	size_t i = (size_t)(req->event->number - run->first);
	struct slice record;
	enum err e =
	    page_copy(req->page, tbl_events_run_record(run, i), &record);

	if (e != ERR_OK)
		return e;
	s->number = req->event->number;
	s->misses = 0;
	if (i + 1 == s->copies)
		drop_copies(s);
	return event_decode(req->event, record);
}

/* Record the event, unless the slot is busy or its neighbours would not do. */
static enum err
read_alone(struct slot *s, const struct read_ahead_request *req)
{
	const struct event *ev = req->event;
	enum err e =
	    tbl_events_get(req->tx, req->page, req->stream_id, req->event);
	bool is_promising = e == ERR_OK && (ev->flags & EVENT_ERASED) == 0 &&
			    event_record_size(ev) <= MAX_RECORD;

	if (s->copies == 0) {
		s->stream_id = is_promising ? req->stream_id : 0;
		s->number = ev->number;
	}
	return e;
}

enum err
read_ahead_get(struct read_ahead *ra, const struct read_ahead_request *req)
{
	struct slot *s = &slots[req->stream_id % SLOTS];
	enum err e;

	if (!ra->is_on ||
	    atomic_exchange_explicit(&s->is_busy, true, memory_order_acquire))
		return tbl_events_get(
		    req->tx, req->page, req->stream_id, req->event);
	if ((e = prepare(ra, s, req)) == ERR_OK)
		e = has_copy(s, req) ? read_copy(s, req) : read_alone(s, req);
	atomic_store_explicit(&s->is_busy, false, memory_order_release);
	return e;
}
