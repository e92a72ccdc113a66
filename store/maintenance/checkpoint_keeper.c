#include "config.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/env.h"
#include "store/bdb/env_io.h"
#include "store/bdb/env_log.h"
#include "store/bdb/segments/segment_loader.h"
#include "store/bdb/tables/move.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/maintenance/stray_segments.h"
#include "store/process/background_job.h"

/* How often to look whether logs may go. */
#define REMOVE_EVERY_MS 1000

/* Counting dirty pages walks the whole cache: about 2 ms for each GiB. */
#define COUNT_EVERY_MS 1000

/* After a log file could not be prepared. */
#define PREPARE_AGAIN_MS 10000

/*
 * A recovery is to take ten seconds at most.  It goes back to where the last
 * complete checkpoint began, so it may have to redo nearly two intervals.  It
 * reads their log, and reads and writes each page that they changed.
 */
#define RECOVERY_MS       10000
#define LOG_BYTES_PER_MS  (64 << 10)
#define PAGES_PER_MS      64
#define COLD_PAGES_PER_MS 16 /* the library reads them one at a time */

/* No checkpoint for less log than this; with more, after so long at most. */
#define MIN_LOG_BYTES ((uint64_t)4 << 20)
#define MAX_IDLE_MS   1000
#define MAX_AGE_MS    60000

/* The log of one interval takes at most this part of the free disk space. */
#define FREE_BYTES_PER_LOG_BYTE 16

/* A checkpoint with more pages is behind, and writes the rest at once. */
#define PACED_PAGES (PAGES_PER_MS * RECOVERY_MS / 2)

/*
 * While a move loads the store, the disk is the limit and no client waits.  So
 * checkpoints are rare, and log files are not filled with zeros beforehand.
 */
#define LOADING_LOG_BYTES ((uint64_t)256 << 20)

struct keeper {
	struct env *env;
	uint64_t backup_bytes;
	pthread_mutex_t removal; /* held while files go; guards holds */
	unsigned int holds;      /* how many want all log files to stay */
	atomic_bool is_loading;

	/* Only the thread that writes checkpoints uses these. */
	uint64_t log_bytes;     /* since the last one, at the last look */
	uint64_t written_pages; /* by the cache in all, at the last one */
	uint64_t pages;         /* changed since then, at the last count */
	bool is_cold;           /* see struct keeper_backlog */
	/* The latest of each. */
	int64_t checkpoint_ms, logged_ms, counted_ms, removed_ms;
};

bool
keeper_is_due(const struct keeper_backlog *b)
{
	const uint64_t recovery_ms =
	    b->log_bytes / LOG_BYTES_PER_MS +
	    b->pages / (b->is_cold ? COLD_PAGES_PER_MS : PAGES_PER_MS);

	return b->log_bytes >= MIN_LOG_BYTES &&
	       (recovery_ms >= RECOVERY_MS / 2 || b->idle_ms >= MAX_IDLE_MS ||
		   b->age_ms >= MAX_AGE_MS ||
		   b->log_bytes >= b->free_bytes / FREE_BYTES_PER_LOG_BYTE);
}

static enum err
count_pages(struct keeper *k, int64_t now)
{
	struct env_stat cache;
	enum err e;

	if (now - k->counted_ms < COUNT_EVERY_MS)
		return ERR_OK;
	if ((e = env_stat(k->env, &cache)) != ERR_OK)
		return e;
	k->pages = cache.dirty_pages + cache.written_pages - k->written_pages;
	k->is_cold = env_tables_file_bytes(env_dir(k->env)) > memory_limit();
	k->counted_ms = now;
	return ERR_OK;
}

static enum err
measure_backlog(struct keeper *k, struct keeper_backlog *b)
{
	const int64_t now = clock_mono_ms();
	enum err e = env_log_since_checkpoint(k->env, &b->log_bytes);

	if (e != ERR_OK || b->log_bytes < MIN_LOG_BYTES ||
	    (e = count_pages(k, now)) != ERR_OK)
		return e;
	if (b->log_bytes != k->log_bytes)
		k->logged_ms = now;
	k->log_bytes = b->log_bytes;
	b->pages = k->pages;
	b->is_cold = k->is_cold;
	b->age_ms = now - k->checkpoint_ms;
	b->idle_ms = now - k->logged_ms;
	b->free_bytes = disk_space_free(k->env);
	return ERR_OK;
}

static enum err
write_checkpoint(struct keeper *k)
{
	const int64_t start = clock_mono_ms();
	struct env_stat cache;
	enum err e;

	if ((e = env_checkpoint(k->env, 0)) != ERR_OK ||
	    (e = env_stat(k->env, &cache)) != ERR_OK)
		return e;
	k->checkpoint_ms = clock_mono_ms();
	log_debug("keeper", "checkpoint in %lld ms, after %llu pages",
	    (long long)(k->checkpoint_ms - start),
	    (unsigned long long)(cache.written_pages - k->written_pages));
	k->written_pages = cache.written_pages;
	k->pages = cache.dirty_pages;
	return ERR_OK;
}

static enum err
checkpoint_if_due(struct keeper *k)
{
	struct keeper_backlog b = {0};
	enum err e = measure_backlog(k, &b);

	if (e == ERR_OK && (k->is_loading ? b.log_bytes >= LOADING_LOG_BYTES
					  : keeper_is_due(&b))) {
		env_io_pace(k->is_loading ? 0 : PACED_PAGES);
		e = write_checkpoint(k);
		env_io_pace(0);
	}
	return e == ERR_OK && k->is_loading ? env_clean_cache(k->env) : e;
}

static enum err
remove_logs(struct keeper *k)
{
	struct env_log_need need = {.backup_bytes = k->backup_bytes};
	unsigned int removed = 0;
	enum err e;

	pthread_mutex_lock(&k->removal);
	need.is_held = k->holds > 0;
	e = env_remove_logs(k->env, &need, &removed);
	pthread_mutex_unlock(&k->removal);
	if (removed > 0)
		log_debug("keeper", "removed %u log files", removed);
	return e;
}

enum err
keeper_checkpoint_step(struct background_job *job)
{
	struct keeper *k = job->arg;
	const bool removes = clock_mono_ms() - k->removed_ms >= REMOVE_EVERY_MS;
	enum err e;

	if (removes) {
		k->removed_ms = clock_mono_ms();
		k->is_loading = tbl_move_is_loading(k->env);
	}
	e = checkpoint_if_due(k);
	return e == ERR_OK && removes ? remove_logs(k) : e;
}

/* Without a prepared file the log is only slower, so that is no failure. */
enum err
keeper_prepare_step(struct background_job *job)
{
	struct keeper *k = job->arg;

	if (!k->is_loading && env_prepare_log(k->env) != ERR_OK)
		job->pause_ms = PREPARE_AGAIN_MS;
	return ERR_OK;
}

struct keeper *
keeper_new(struct env *env, uint64_t backup_bytes)
{
	struct keeper *k = xcalloc(1, sizeof(*k));

	k->env = env;
	k->backup_bytes = backup_bytes;
	pthread_mutex_init(&k->removal, NULL);
	k->checkpoint_ms = k->removed_ms = clock_mono_ms();
	return k;
}

void
keeper_hold_logs(struct keeper *k)
{
	pthread_mutex_lock(&k->removal);
	k->holds++;
	pthread_mutex_unlock(&k->removal);
}

void
keeper_release_logs(struct keeper *k)
{
	pthread_mutex_lock(&k->removal);
	assert(k->holds > 0);
	k->holds--;
	pthread_mutex_unlock(&k->removal);
}

enum err
keeper_run_unless_held(struct keeper *k, enum err (*run)(void *), void *arg)
{
	enum err e;

	pthread_mutex_lock(&k->removal);
	e = k->holds > 0 ? ERR_TAKEN : run(arg);
	pthread_mutex_unlock(&k->removal);
	return e;
}

enum err
keeper_delete_segments(struct keeper *k)
{
	enum err e;

	pthread_mutex_lock(&k->removal);
	e = k->holds > 0 ? ERR_TAKEN
			 : segment_loader_exclude(k->env, stray_segments_sweep);
	pthread_mutex_unlock(&k->removal);
	return e;
}

void
keeper_close(struct keeper **kp)
{
	struct keeper *k = *kp;
	enum err e;

	if (k == NULL)
		return;
	if ((e = env_checkpoint(k->env, 0)) == ERR_OK)
		e = remove_logs(k);
	if (e != ERR_OK && e != ERR_RECOVERY)
		log_warn("keeper", "checkpoint: %s", err_text(e));
	pthread_mutex_destroy(&k->removal);
	free(k);
	*kp = NULL;
}
