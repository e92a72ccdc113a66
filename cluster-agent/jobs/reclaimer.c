#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cluster-agent/jobs/migrated_store.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/segment_checker.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "lib/mutex.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/env_log.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/retired.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/stray_segments.h"
#include "store/process/background_job.h"
#include "store/process/job_progress.h"

#define QUIET_MS 2000  /* without removals, until segments are rewritten */
#define SWEEP_MS 60000 /* for segments that others have added */

/*
 * Removals may take this much of the disk in any case, and half as much as they
 * leave to spare: the rest is for the log.
 */
#define MIN_REMOVAL_BYTES      ((uint64_t)1 << 20)
#define SPARE_PER_REMOVAL_BYTE 2

struct reclaimer {
	struct env *env;
	struct keeper *keeper;
	struct segment_checker *checker;
	uint64_t segment_bytes;
	atomic_bool is_stopping;
	atomic_uint callers; /* of reclaimer_run(), for whom the thread stops */
	_Atomic uint64_t reusable_bytes; /* of the table of segments */
	_Atomic uint64_t damaged_at;     /* see reclaimer_damaged_at() */

	struct mutex writing; /* held while segments are written or deleted */
	bool has_unused;      /* files; guarded by it */
	int64_t swept_ms;     /* likewise */
	struct reclaim work;  /* the latest; likewise */
	int ballast_error;    /* the last that was logged; likewise */

	/* The job's own. */
	uint64_t removals; /* count_removals() at the last look */
	int64_t due_ms;    /* when to rewrite; 0: nothing was removed since */
	bool has_garbage;  /* that rewrite is due because of removals */
};

/* One call of reclaim_run(). */
struct job {
	struct reclaimer *reclaimer;
	bool (*proceed)(void *);
	void *arg;
	bool is_urgent; /* it may renew the log to get room */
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
renew_log(void *env)
{
	return env_renew_log(env);
}

/* With the mutex.  It costs the next backup its increment, as a purge does. */
static void
shrink_log(struct reclaimer *r)
{
	if (r->keeper != NULL && disk_space_gains_by_new_log(r->env))
		keeper_run_unless_held(r->keeper, renew_log, r->env);
}

/* With the mutex.  Each segment that is rewritten makes room for others. */
static enum err
reclaim_while_gaining(struct reclaimer *r, const struct job *job)
{
	enum err e = reclaim_run(r->env, &r->work);

	if (e != ERR_DISK_FULL || !job->is_urgent)
		return e;
	do {
		shrink_log(r);
		e = reclaim_run(r->env, &r->work);
	} while (e == ERR_DISK_FULL && r->work.has_cleared);
	return e;
}

/* A move or a copy that is being staged needs the ballast's room. */
static bool
is_staging(const char *dir)
{
	return migrated_store_is_staging(dir) ||
	       job_progress_read(dir, JOB_COPY).is_running;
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
	e = reclaim_while_gaining(r, job);
	r->has_unused = r->has_unused || e != ERR_OK;
	if (!is_staging(env_dir(r->env)))
		hold_reserve(r);
	if (e == ERR_OK && r->work.damaged > 0)
		e = ERR_CORRUPT;
	if (scope == RECLAIM_EVERYTHING)
		r->damaged_at =
		    r->work.damaged > 0 ? r->work.damaged_at : UINT64_MAX;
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
	struct job job = {r, proceed, arg, true};
	enum err e;

	atomic_fetch_add(&r->callers, 1);
	e = run_job(&job, scope);
	atomic_fetch_sub(&r->callers, 1);
	return e;
}

uint64_t
reclaimer_damaged_at(struct reclaimer *r)
{
	return r->damaged_at;
}

unsigned int
reclaimer_count_mended(struct reclaimer *r)
{
	return segment_checker_count_mended(r->checker);
}

/*
 * By the table's file, which takes no lock.  It lacks only the pages since the
 * last checkpoint, and those come early when room is short.
 */
static bool
is_far_below(const struct reclaimer *r, uint64_t max)
{
	char *path = xasprintf("%s/" DATA_SEGMENTS, env_dir(r->env));
	uint64_t bytes;
	const int error = files_size(path, &bytes);

	free(path);
	return error == 0 && bytes + ENV_LOG_FILE_BYTES < max / 2;
}

/*
 * Whether removals are taking the room that is needed to get rid of them.  The
 * table reuses the pages of earlier ones, until a purge makes it small again.
 */
static bool
is_cramped(struct reclaimer *r)
{
	const uint64_t max =
	    disk_space_beyond_rewrite(r->env) / SPARE_PER_REMOVAL_BYTE;
	const uint64_t bytes =
	    is_far_below(r, max) ? 0 : env_table_bytes(r->env, TABLE_SEGMENTS);

	if (bytes < r->reusable_bytes)
		r->reusable_bytes = 0;
	return bytes > MAX(r->reusable_bytes, MIN_REMOVAL_BYTES) && bytes > max;
}

/* After a failure too, it is only tried again once the table has grown. */
static enum err
clear_removals(struct job *job)
{
	struct reclaimer *r = job->reclaimer;
	enum err e;

	log_info("segments", "rewriting segments now, since the disk is short "
			     "of room for more removals");
	if ((e = run_job(job, RECLAIM_EVERYTHING)) != ERR_UNAVAILABLE)
		r->reusable_bytes = env_table_bytes(r->env, TABLE_SEGMENTS);
	return e;
}

void
reclaimer_keep_room(struct reclaimer *r, bool (*proceed)(void *), void *arg)
{
	if (!is_cramped(r) &&
	    disk_space_allows_upkeep(r->env, ENV_LOG_BUFFER_BYTES))
		return;
	atomic_fetch_add(&r->callers, 1);
	if (is_cramped(r))
		clear_removals(&(struct job){r, proceed, arg, true});
	mutex_lock(&r->writing);
	if (!disk_space_allows_upkeep(r->env, ENV_LOG_BUFFER_BYTES))
		shrink_log(r);
	mutex_unlock(&r->writing);
	atomic_fetch_sub(&r->callers, 1);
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

static enum err
look(struct reclaimer *r)
{
	struct job job = {r, may_work_unasked, r, false};
	const bool rewrites = is_rewrite_due(r);
	enum err e;

	/* On a replica, the removals may come without a pause. */
	if (is_cramped(r))
		clear_removals(&(struct job){r, has_no_callers, r, true});
	e = run_job(&job, rewrites ? RECLAIM_WORTHWHILE : RECLAIM_FULL_SEGMENT);
	if (rewrites && (e == ERR_OK || e == ERR_CORRUPT)) {
		r->due_ms = 0;
		r->has_garbage = false;
	}
	return e;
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

enum err
reclaimer_step(struct background_job *job)
{
	struct reclaimer *r = job->arg;

	mend(r);
	return has_no_callers(r) ? look(r) : ERR_OK;
}

void
reclaimer_interrupt(void *reclaimer)
{
	atomic_store(&((struct reclaimer *)reclaimer)->is_stopping, true);
}

uint64_t
reclaimer_segment_bytes(void)
{
	const char *bytes = getenv("RILL_SEGMENT_BYTES");

	return bytes != NULL ? strtoull(bytes, NULL, 10) : 0;
}

struct reclaimer *
reclaimer_new(
    struct env *env, struct keeper *keeper, struct segment_checker *checker)
{
	struct reclaimer *r = xcalloc(1, sizeof(*r));

	r->env = env;
	r->keeper = keeper;
	r->checker = checker;
	r->segment_bytes = reclaimer_segment_bytes();
	/* The last agent may have left any work half done. */
	r->has_unused = true;
	r->due_ms = clock_mono_ms() + QUIET_MS;
	mutex_init(&r->writing);
	return r;
}

void
reclaimer_free(struct reclaimer **rp)
{
	struct reclaimer *r = *rp;

	if (r == NULL)
		return;
	mutex_fini(&r->writing);
	free(r);
	*rp = NULL;
}
