#include "config.h"

#include "lib/clock.h"
#include "store/bdb/compact.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/txn.h"
#include "store/maintenance/tidy.h"
#include "store/process/stats/tally.h"

#define ROWS_AT_ONCE 1000

/*
 * Each time a stream has grown by BLOCK events, as many are moved together. The
 * last MARGIN events are left out, since the stream still grows on their page.
 */
#define BLOCK  32
#define MARGIN 8

/* While clients are served: how much longer a pause is than WORK_US. */
#define WORK_US      2000
#define REST_FACTOR  19
#define LONGEST_REST 200 /* ms */

#define TRIES    5
#define PAUSE_MS 5

struct work {
	struct tidy *t;
	struct env *env;
	int64_t resumed; /* us */
	uint64_t end;    /* the position behind the last committed event */
	size_t n;
	struct all_row rows[ROWS_AT_ONCE];
};

static enum err
read_rows(struct txn *tx, void *arg)
{
	struct work *w = arg;
	struct counters c;
	enum err e;

	if ((e = tbl_counters_get(tx, &c)) != ERR_OK)
		return e;
	w->end = c.position;
	/* Start anew if events were taken back, or the store is another. */
	if (w->t->position > w->end)
		w->t->position = 0;
	w->n = ROWS_AT_ONCE;
	return tbl_all_read(tx, w->t->position, w->rows, &w->n);
}

/* A number that changes with each event appended and each request answered. */
static uint64_t
activity(struct work *w)
{
	struct counters counters = {.position = 0};
	const struct tidy *t = w->t;

	txn_run_once(w->env, TXN_READ, tbl_counters_read, &counters);
	return counters.position +
	       (t->tally == NULL ? 0 : tally_requests(t->tally));
}

/* Pause if clients were served meanwhile.  False: stop. */
static bool
rest_if_others_work(struct work *w)
{
	struct tidy *t = w->t;
	uint64_t seen = t->activity;
	int64_t ms;

	t->worked_us += clock_mono_us() - w->resumed;
	if (t->worked_us >= WORK_US) {
		ms = t->worked_us * REST_FACTOR / 1000;
		if ((t->activity = activity(w)) != seen) {
			clock_sleep_ms(ms < LONGEST_REST ? ms : LONGEST_REST);
			t->rests++;
		}
		t->worked_us = 0;
	}
	w->resumed = clock_mono_us();
	return t->go_on(t->arg);
}

/*
 * Move a block of events together.  The stream has grown up to the number end;
 * the block is MARGIN events before it.
 */
static enum err
join_events(struct work *w, uint64_t stream_id, int64_t end)
{
	struct events_range range = {.stream_id = stream_id,
	    .from = end <= BLOCK + MARGIN ? 0 : end - BLOCK - MARGIN,
	    .to = end - MARGIN};
	unsigned int try;
	uint32_t pages = 0;
	enum err e = ERR_DEADLOCK;

	for (try = 0; try < TRIES && e == ERR_DEADLOCK; try++) {
		if (try > 0)
			clock_sleep_ms(PAUSE_MS << try);
		e = tbl_events_join(w->env, &range, &pages);
		w->t->pages += pages;
	}
	/* Others were in the way: the events stay as they are. */
	return e == ERR_DEADLOCK ? ERR_OK : e;
}

static bool
ends_block(const struct all_row *row)
{
	return row->number != EVENT_NUMBER_TOMB &&
	       (row->number + 1) % BLOCK == 0;
}

static enum err
tidy_rows(struct work *w)
{
	size_t i;
	enum err e;

	for (i = 0; i < w->n && w->rows[i].position < w->end; i++) {
		if (!ends_block(&w->rows[i]))
			continue;
		if (!rest_if_others_work(w))
			return ERR_UNAVAILABLE;
		if (!compact_has_room(w->env))
			return ERR_DISK_FULL;
		e = join_events(w, w->rows[i].stream_id, w->rows[i].number + 1);
		if (e != ERR_OK)
			return e;
		w->t->position = w->rows[i].position + 1;
	}
	w->t->position = w->n < ROWS_AT_ONCE || i < w->n
			     ? w->end
			     : w->rows[w->n - 1].position + 1;
	return ERR_OK;
}

enum err
tidy_run(struct env *env, struct tidy *t, bool *is_tidy)
{
	struct work w = {.t = t, .env = env, .resumed = clock_mono_us()};
	enum err e;

	*is_tidy = false;
	if (!compact_has_room(env))
		return ERR_DISK_FULL;
	if ((e = txn_run_once(env, TXN_READ, read_rows, &w)) == ERR_OK)
		e = tidy_rows(&w);
	if (e == ERR_OK && !rest_if_others_work(&w))
		e = ERR_UNAVAILABLE;
	*is_tidy = e == ERR_OK && t->position == w.end;
	return e;
}

bool
tidy_may_shrink(struct env *env, const struct tidy *t)
{
	uint64_t pages = env_table_bytes(env, TABLE_EVENTS) / ENV_PAGE_BYTES;

	return t->pages > 0 && t->pages >= pages / 8;
}

enum err
tidy_shrink(struct env *env, struct tidy *t)
{
	struct compact c = {
	    .table = TABLE_EVENTS, .go_on = t->go_on, .arg = t->arg};
	enum err e = compact_shrink(env, &c);

	if (e == ERR_OK)
		t->pages = 0;
	return e;
}
