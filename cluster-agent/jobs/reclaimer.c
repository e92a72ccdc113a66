#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/segment_checker.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/log.h"
#include "lib/thread_loop.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/retired.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/stray_segments.h"

#define LOOK_EVERY_MS 200
#define QUIET_MS      2000  /* without removals, until segments are rewritten */
#define RETRY_MS      10000 /* after a failure */
#define SWEEP_MS      60000 /* for segments that others have added */

struct reclaimer {
	struct env *env;
	struct keeper *keeper;
	struct segment_checker *checker;
	uint64_t segment_bytes;
	struct loop loop;
	atomic_bool is_stopping;
	atomic_uint callers; /* of reclaimer_run(), for whom the thread stops */

	struct mutex writing; /* held while segments are written or deleted */
	bool has_unused;      /* files; guarded by it */
	int64_t swept_ms;     /* likewise */
	struct reclaim work;  /* the latest; likewise */
	int ballast_error;    /* the last that was logged; likewise */

	/* The thread's own. */
	uint64_t removals; /* count_removals() at the last look */
	int64_t due_ms;    /* when to rewrite; 0: nothing was removed since */
	bool has_garbage;  /* that rewrite is due because of removals */
	enum err reported; /* the last outcome */
};

/* One call of reclaim_run(). */
struct job {
	struct reclaimer *reclaimer;
	bool (*proceed)(void *);
	void *arg;
};

/* With the mutex. */
static enum err
delete_unused(struct reclaimer *r)
{
	enum err e = r->keeper != NULL ? keeper_delete_segments(r->keeper)
				       : stray_segments_sweep(r->env);

	r->has_unused = e != ERR_OK;
	r->swept_ms = clock_mono_ms();
	return e;
}

/* At once, so that a long run needs room for one segment only. */
static void
on_replaced(void *job)
{
	delete_unused(((struct job *)job)->reclaimer);
}

static bool
may_proceed(void *arg)
{
	const struct job *job = arg;

	return !atomic_load(&job->reclaimer->is_stopping) &&
	       (job->proceed == NULL || job->proceed(job->arg));
}

static void
hold_reserve(struct reclaimer *r)
{
	const int error = disk_space_hold_reserve(r->env);

	if (error == 0 || error == r->ballast_error)
		return;
	log_warn("store",
	    "cannot allocate the ballast, so other programs may use up the "
	    "reserve: %s",
	    strerror(error));
	r->ballast_error = error;
}

static enum err
run_job(struct job *job, enum reclaim_scope scope)
{
	struct reclaimer *r = job->reclaimer;
	enum err e;

	mutex_lock(&r->writing);
	r->work = (struct reclaim){.scope = scope,
	    .segment_bytes = r->segment_bytes,
	    .proceed = may_proceed,
	    .replaced = on_replaced,
	    .arg = job};
	if (r->has_unused || clock_mono_ms() - r->swept_ms >= SWEEP_MS)
		delete_unused(r);
	e = reclaim_run(r->env, &r->work);
	r->has_unused = r->has_unused || e != ERR_OK;
	if (!migrated_store_is_staging(env_dir(r->env)))
		hold_reserve(r);
	if (e == ERR_OK && r->work.damaged > 0)
		e = ERR_CORRUPT;
	mutex_unlock(&r->writing);
	return e;
}

double
reclaimer_ratio(struct reclaimer *r)
{
	assert(mutex_is_held(&r->writing));
	return r->work.ratio;
}

enum err
reclaimer_run(struct reclaimer *r, enum reclaim_scope scope,
    bool (*proceed)(void *), void *arg)
{
	struct job job = {r, proceed, arg};
	enum err e;

	atomic_fetch_add(&r->callers, 1);
	e = run_job(&job, scope);
	atomic_fetch_sub(&r->callers, 1);
	return e;
}

enum err
reclaimer_pause(struct reclaimer *r, enum err (*meanwhile)(void *), void *arg)
{
	enum err e;

	mutex_lock(&r->writing);
	if ((e = delete_unused(r)) == ERR_OK)
		e = meanwhile(arg);
	mutex_unlock(&r->writing);
	return e;
}

static bool
has_no_callers(void *reclaimer)
{
	return atomic_load(&((struct reclaimer *)reclaimer)->callers) == 0;
}

/* A txn_body_f: a number that rises with each scavenge and each erasure. */
static enum err
count_removals(struct txn *tx, void *count)
{
	struct counters counters = {.removed = 0};
	uint64_t revision = 0;
	enum err e = tbl_counters_get(tx, &counters);

	if (e == ERR_OK)
		e = tbl_indexes_get_revision(tx, &revision);
	*(uint64_t *)count = counters.removed + revision;
	return e == ERR_UNAVAILABLE ? ERR_OK : e;
}

/* A replica learns of the master's scavenge only by its removals. */
static bool
is_rewrite_due(struct reclaimer *r)
{
	uint64_t now;

	if (txn_run_once(r->env, TXN_READ, count_removals, &now) == ERR_OK &&
	    now != r->removals) {
		r->removals = now;
		r->has_garbage = true;
		r->due_ms = clock_mono_ms() + QUIET_MS;
	}
	return r->due_ms != 0 && clock_mono_ms() >= r->due_ms;
}

/* A replica has no other way to get the space of removed events back. */
static bool
may_work_unasked(void *reclaimer)
{
	struct reclaimer *r = reclaimer;

	return has_no_callers(r) &&
	       (r->has_garbage || disk_space_allows_routine(r->env));
}

/* Returns how long to sleep. */
static int64_t
look(struct reclaimer *r)
{
	struct job job = {r, may_work_unasked, r};
	const bool rewrites = is_rewrite_due(r);
	const enum err e =
	    run_job(&job, rewrites ? RECLAIM_WORTHWHILE : RECLAIM_FULL_SEGMENT);

	if (rewrites && (e == ERR_OK || e == ERR_CORRUPT)) {
		r->due_ms = 0;
		r->has_garbage = false;
	}
	if (e == ERR_OK || e == ERR_UNAVAILABLE || e == ERR_RECOVERY ||
	    e == ERR_BUSY) {
		r->reported = ERR_OK;
		return LOOK_EVERY_MS;
	}
	if (e != r->reported)
		log_warn("segments", "cannot write a segment: %s", err_text(e));
	r->reported = e;
	return RETRY_MS;
}

/* It makes way for no caller, whose work may fail until it is done. */
static void
mend(struct reclaimer *r)
{
	mutex_lock(&r->writing);
	if (segment_checker_mend(
		r->checker, may_proceed, &(struct job){.reclaimer = r})) {
		r->has_unused = true;
		r->due_ms = clock_mono_ms() + QUIET_MS;
	}
	mutex_unlock(&r->writing);
}

static void *
reclaim_on(void *arg)
{
	struct reclaimer *r = arg;
	int64_t ms = LOOK_EVERY_MS;

	while (loop_sleep(&r->loop, ms)) {
		mend(r);
		ms = has_no_callers(r) ? look(r) : LOOK_EVERY_MS;
	}
	return NULL;
}

uint64_t
reclaimer_segment_bytes(void)
{
	const char *bytes = getenv("RILL_SEGMENT_BYTES");

	return bytes != NULL ? strtoull(bytes, NULL, 10) : 0;
}

struct reclaimer *
reclaimer_start(struct env *env, struct keeper *keeper, struct cluster *cluster)
{
	struct reclaimer *r = xcalloc(1, sizeof(*r));

	r->env = env;
	r->keeper = keeper;
	r->checker = segment_checker_start(env, cluster);
	r->segment_bytes = reclaimer_segment_bytes();
	/* The last agent may have left any work half done. */
	r->has_unused = true;
	r->due_ms = clock_mono_ms() + QUIET_MS;
	mutex_init(&r->writing);
	loop_start(&r->loop, reclaim_on, r, "segments");
	return r;
}

void
reclaimer_stop(struct reclaimer **rp)
{
	struct reclaimer *r = *rp;

	if (r == NULL)
		return;
	atomic_store(&r->is_stopping, true);
	loop_stop(&r->loop);
	segment_checker_stop(&r->checker);
	mutex_fini(&r->writing);
	free(r);
	*rp = NULL;
}
