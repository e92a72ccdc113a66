/*
 * Readers, which take no lock, against a writer that also aborts and against a
 * reclaimer.  The writer removes every third event and erases the next, some
 * way behind the end; the counters say how far it has come.
 */
#include "config.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/positions.h"
#include "store/maintenance/stray_segments.h"
#include "tests/unit/fixtures/model.h"

#define READERS  3
#define STREAMS  5
#define EVENTS   1500
#define LAG      60 /* positions between the end and the removals */
#define RECLAIMS 10 /* at least */

struct crowd {
	struct fixture *f;
	atomic_bool is_over;
	atomic_uint reads, reclaims, seeds;
};

/* As it is once the removals have passed it, or before. */
static struct model_event
event_at(uint64_t position, bool is_passed)
{
	static const enum model_state fates[] = {
	    MODEL_REMOVED, MODEL_ERASED, MODEL_PRESENT};

	return (struct model_event){
	    is_passed ? fates[position % 3] : MODEL_PRESENT, position,
	    1 + position % STREAMS, (int64_t)(position / STREAMS),
	    100 + position * 37 % 900};
}

struct write {
	unsigned int n;
	bool aborts;
	uint64_t end;
};

/* One that aborts writes other data, which no reader may get. */
static enum err
write_events(struct txn *tx, void *arg)
{
	struct write *w = arg;
	struct model_event ev;
	struct counters c;
	enum err e = tbl_counters_get_for_update(tx, &c);

	for (w->end = c.position + w->n; e == ERR_OK && c.position < w->end;) {
		ev = event_at(c.position++, false);
		ev.size += w->aborts ? 500 : 0;
		e = model_write(tx, &ev);
	}
	while (e == ERR_OK && !w->aborts && c.removed + LAG < c.position)
		if ((ev = event_at(c.removed++, true)).state != MODEL_PRESENT)
			e = model_write(tx, &ev);
	if (e != ERR_OK || (e = event_log_flush(tx)) != ERR_OK ||
	    (e = tbl_positions_flush(tx)) != ERR_OK ||
	    (e = tbl_counters_put(tx, &c)) != ERR_OK)
		return e;
	sched_yield();
	return w->aborts ? ERR_INVALID : ERR_OK;
}

/* The removals may have passed it since the snapshot, but never go back. */
static enum err
check_event(
    const struct counters *c, uint64_t position, const struct block_record *r)
{
	const struct model_event early =
				     event_at(position, position < c->removed),
				 late = event_at(position, true);

	if (r == NULL
		? late.state == MODEL_REMOVED
		: (early.state != MODEL_REMOVED && model_matches(&early, r)) ||
		      (late.state == MODEL_ERASED && model_matches(&late, r)))
		return ERR_OK;
	print_error("position %d is %s\n", (int)position,
	    r == NULL ? "missing" : "wrong");
	return ERR_INVALID;
}

static enum err
read_event(struct txn *tx, const struct counters *c, uint64_t position)
{
	const struct model_event ev = event_at(position, true);
	struct block_record r;
	uint64_t listed = position;
	enum err e = event_log_get(tx, position, &r);

	if (e == ERR_OK || e == ERR_NO_EVENT)
		e = check_event(c, position, e == ERR_OK ? &r : NULL);
	if (e == ERR_OK && ev.state != MODEL_REMOVED)
		e = tbl_events_position(tx, ev.stream_id, ev.number, &listed);
	return e == ERR_OK && listed != position ? ERR_INVALID : e;
}

/* Of any two neighbours one is never removed. */
static enum err
read_previous(struct txn *tx, const struct counters *c, uint64_t end)
{
	struct block_record r;
	enum err e = event_log_previous(tx, end, &r);

	if (e != ERR_OK || block_record_position(&r) == end - 1)
		return e == ERR_OK ? check_event(c, end - 1, &r) : e;
	return (e = check_event(c, end - 1, NULL)) == ERR_OK
		   ? check_event(c, end - 2, &r)
		   : e;
}

/* Mostly near the end, where the tail, the closing and the removals are. */
static enum err
read_some(struct txn *tx, void *seed)
{
	struct counters c;
	enum err e = tbl_counters_get(tx, &c);
	uint64_t at, span, back;
	int i;

	for (i = 0; i < 12 && e == ERR_OK && c.position > 2; i++) {
		span = i % 3 == 0 ? 10 : i % 3 == 1 ? 2 * LAG : EVENTS;
		back = (uint64_t)rand_r(seed) % span % (c.position - 2);
		at = c.position - 1 - back;
		if ((e = read_event(tx, &c, at)) == ERR_OK)
			e = read_previous(tx, &c, at + 1);
	}
	return e;
}

/* Each thread returns NULL, or the text of the error that ended it. */
static void *
end_with(struct crowd *crowd, enum err e)
{
	atomic_store(&crowd->is_over, true);
	return e == ERR_OK ? NULL : (void *)(uintptr_t)err_text(e);
}

static void *
read_on(void *arg)
{
	struct crowd *crowd = arg;
	unsigned int seed = atomic_fetch_add(&crowd->seeds, 1);
	enum err e = ERR_OK;

	while (e == ERR_OK && !atomic_load(&crowd->is_over)) {
		e = fixture_run(crowd->f, TXN_READ, read_some, &seed);
		atomic_fetch_add(&crowd->reads, 1);
	}
	return end_with(crowd, e);
}

static void *
reclaim_on(void *arg)
{
	struct crowd *crowd = arg;
	struct reclaim r = {0};
	enum err e = ERR_OK;
	unsigned int n;

	for (n = 0; e == ERR_OK && !atomic_load(&crowd->is_over); n++) {
		r.scope = n % 3 == 2 ? RECLAIM_EVERYTHING : RECLAIM_WORTHWHILE;
		r.segment_bytes = (n % 4 == 3 ? 30 : 2) * BLOCK_BYTES;
		if ((e = reclaim_run(crowd->f->env, &r)) == ERR_OK)
			e = r.damaged > 0 ? ERR_CORRUPT
					  : stray_segments_sweep(crowd->f->env);
		atomic_fetch_add(&crowd->reclaims, 1);
	}
	return end_with(crowd, e);
}

/* It waits for the others, so that they overlap however they are scheduled. */
static void *
write_on(void *arg)
{
	struct crowd *crowd = arg;
	unsigned int seed = 1;
	uint64_t end = 0;
	enum err e = ERR_OK;
	struct write w;

	while (e == ERR_OK && end < EVENTS && !atomic_load(&crowd->is_over)) {
		if (atomic_load(&crowd->reads) < end ||
		    atomic_load(&crowd->reclaims) < end * RECLAIMS / EVENTS) {
			sched_yield();
			continue;
		}
		w.n = 1 + (unsigned int)rand_r(&seed) % 6;
		w.aborts = rand_r(&seed) % 4 == 0;
		e = fixture_run(crowd->f, TXN_WRITE, write_events, &w);
		if (e == ERR_OK)
			end = w.end;
		else if (w.aborts && e == ERR_INVALID)
			e = ERR_OK;
	}
	return end_with(crowd, e);
}

static void
readers_miss_no_event_and_get_none_back(void **state)
{
	struct crowd crowd = {.f = *state};
	pthread_t threads[2 + READERS];
	const char *failure = NULL;
	void *result;
	int i;

	for (i = 0; i < 2 + READERS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL,
				     i == 0   ? write_on
				     : i == 1 ? reclaim_on
					      : read_on,
				     &crowd),
		    0);
	for (i = 0; i < 2 + READERS; i++) {
		pthread_join(threads[i], &result);
		if (result != NULL)
			print_error("thread %d: %s\n", i, failure = result);
	}
	assert_null(failure);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(readers_miss_no_event_and_get_none_back),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
