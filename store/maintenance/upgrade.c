#include "config.h"

#include <sys/param.h>

#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/backfill.h"
#include "store/maintenance/upgrade.h"
#include "store/process/job_progress.h"
#include "store/write/rows.h"

#define EVENTS_AT_ONCE 500 /* takes some milliseconds */

/* While others append: how much longer a pause is than the work before it. */
#define PAUSE_FACTOR 3
#define MAX_PAUSE    200 /* ms */

struct work {
	struct upgrade *u;
	const struct upgrade_step *step;
	struct job_progress *progress; /* once one write has not been enough */
	size_t n;
	int64_t begun; /* ms: when it got its first lock */
	struct all_row rows[EVENTS_AT_ONCE];
};

/* The transaction has locked the counters, so nobody appends meanwhile. */
static enum err
add_rows(struct work *w, struct txn *tx)
{
	struct upgrade *u = w->u;
	enum err e;

	w->n = EVENTS_AT_ONCE;
	if ((e = tbl_all_read(tx, u->position, w->rows, &w->n)) != ERR_OK ||
	    (w->n > 0 && (e = w->step->add(tx, w->rows, w->n)) != ERR_OK))
		return e;
	u->position =
	    w->n < EVENTS_AT_ONCE ? u->end : w->rows[w->n - 1].position + 1;
	if (w->step->put_backfill != NULL)
		return w->step->put_backfill(tx, u->position);
	return tbl_backfill_put(tx, w->step->table, u->position);
}

static enum err
advance(struct txn *tx, void *arg)
{
	struct work *w = arg;
	struct upgrade *u = w->u;
	struct rows rows = {.is_upkeep = true};
	enum err e;

	w->n = 0;
	if ((e = rows_begin(&rows, tx)) != ERR_OK)
		return e;
	w->begun = clock_mono_ms();
	u->position = u->end = rows.next.position;
	e = w->step->get_backfill != NULL
		? w->step->get_backfill(tx, &u->position)
		: tbl_backfill_get(tx, w->step->table, &u->position);
	if (e != ERR_OK)
		return e;
	if (u->position > u->end)
		return ERR_CORRUPT;
	return u->position == u->end ? ERR_OK : add_rows(w, tx);
}

/* Pause if others appended since the last time. */
static void
yield_to_appends(const struct work *w, uint64_t last_end)
{
	int64_t ms = PAUSE_FACTOR * (clock_mono_ms() - w->begun) + 1;

	if (w->u->end != last_end)
		clock_sleep_ms(MIN(ms, MAX_PAUSE));
}

static enum err
run_step(struct env *env, struct work *w)
{
	struct upgrade *u = w->u;
	uint64_t last_end, before = u->events;
	enum err e;

	u->table = w->step->table;
	u->end = 0;
	do {
		last_end = u->end;
		if (!disk_space_allows_routine(env))
			return ERR_DISK_FULL;
		/* If a crash loses the transaction, it is just done again. */
		e = txn_run_once(env, TXN_WRITE_LATER, advance, w);
		if (e != ERR_OK)
			return e;
		u->events += w->n;
		if (w->progress == NULL && u->position < u->end)
			w->progress =
			    job_progress_begin(env_dir(env), JOB_INDEX);
		job_progress_update(w->progress, u->position, u->end);
		if (!u->proceed(u->arg, u))
			return ERR_UNAVAILABLE;
		yield_to_appends(w, last_end);
	} while (u->position < u->end);
	if (u->events > before)
		log_info("upgrade", "table=%s events=%llu",
		    tables_kind(u->table)->file,
		    (unsigned long long)(u->events - before));
	return ERR_OK;
}

/* Also those that no step fills. */
static enum err
make_tables(struct env *env)
{
	enum table t;
	enum err e = ERR_OK;

	for (t = 0; t < tables_count() && e == ERR_OK; t++)
		if (tables_kind(t)->is_later)
			e = env_make_table(env, t);
	return e;
}

enum err
upgrade_run(struct env *env, struct upgrade *u)
{
	struct work w = {.u = u};
	enum err e = make_tables(env);

	u->events = 0;
	for (w.step = upgrade_steps; w.step->add != NULL && e == ERR_OK;
	     w.step++) {
		e = run_step(env, &w);
		job_progress_end(&w.progress);
	}
	return e;
}
