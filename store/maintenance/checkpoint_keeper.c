#include "config.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/log.h"
#include "lib/thread_loop.h"
#include "store/bdb/env.h"
#include "store/bdb/env_io.h"
#include "store/bdb/env_log.h"
#include "store/bdb/tables/move.h"
#include "store/maintenance/checkpoint_keeper.h"

/* How often to look whether a checkpoint is due, and whether logs may go. */
#define LOOK_EVERY_MS 100
#define REMOVE_LOOKS  10

/*
 * How often to look whether a log file is to be prepared; a busy store fills
 * one in two seconds.  After a failure there is a longer pause.
 */
#define PREPARE_EVERY_MS 100
#define PREPARE_AGAIN_MS 10000

/* The log from one checkpoint to the next, and the pages that one writes. */
#define LEAST_KBYTES 4096
#define MOST_KBYTES  32768
#define MOST_PAGES   8192

/* A checkpoint with more pages is behind, and writes the rest at once. */
#define PACED_PAGES (4 * MOST_PAGES)

/*
 * While a move loads the store, the disk is the limit and no client waits.  So
 * checkpoints are rare, and log files are not filled with zeros beforehand.
 */
#define LOADING_KBYTES 262144

struct keeper {
	struct env *env;
	uint64_t backup_bytes;
	struct loop keeping, preparing;
	pthread_mutex_t removal; /* held while files go; guards holds */
	unsigned int holds;      /* how many want all log files to stay */
	atomic_bool is_loading;
};

uint32_t
keeper_next_kbytes(uint32_t kbytes, uint64_t pages)
{
	uint64_t next =
	    pages == 0 ? kbytes : (uint64_t)kbytes * MOST_PAGES / pages;

	if (next > 2 * (uint64_t)kbytes)
		next = 2 * (uint64_t)kbytes;
	if (next > MOST_KBYTES)
		return MOST_KBYTES;
	return next < LEAST_KBYTES ? LEAST_KBYTES : (uint32_t)next;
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

/* kbytes as for env_checkpoint(). */
static enum err
look(struct keeper *k, uint32_t kbytes, bool removes)
{
	enum err e = env_checkpoint(k->env, kbytes);

	if (e == ERR_OK && k->is_loading)
		e = env_clean_cache(k->env);
	if (e == ERR_OK && removes)
		e = remove_logs(k);
	if (e != ERR_OK && e != ERR_RECOVERY)
		log_warn("keeper", "checkpoint: %s", err_text(e));
	return e;
}

static void *
keep_on(void *arg)
{
	struct keeper *k = arg;
	uint32_t kbytes = 2 * LEAST_KBYTES;
	unsigned int looks = 0;
	enum err e = ERR_OK;
	uint64_t writes;

	while (loop_sleep(&k->keeping, LOOK_EVERY_MS)) {
		/* After a failure, each try would log it again. */
		if (++looks % REMOVE_LOOKS != 0 && e != ERR_OK)
			continue;
		if (looks % REMOVE_LOOKS == 0)
			k->is_loading = tbl_move_is_loading(k->env);
		writes = env_io_writes();
		env_io_pace(k->is_loading ? 0 : PACED_PAGES);
		e = look(k, k->is_loading ? LOADING_KBYTES : kbytes,
		    looks % REMOVE_LOOKS == 0);
		kbytes = keeper_next_kbytes(kbytes, env_io_writes() - writes);
	}
	env_io_pace(0);
	look(k, 0, true);
	return NULL;
}

/* A thread of its own: a log file may be full before a checkpoint is over. */
static void *
prepare_on(void *arg)
{
	struct keeper *k = arg;
	int64_t ms = PREPARE_EVERY_MS;

	while (loop_sleep(&k->preparing, ms))
		ms = k->is_loading || env_prepare_log(k->env) == ERR_OK
			 ? PREPARE_EVERY_MS
			 : PREPARE_AGAIN_MS;
	return NULL;
}

struct keeper *
keeper_start(struct env *env, uint64_t backup_bytes)
{
	struct keeper *k = xcalloc(1, sizeof(*k));

	k->env = env;
	k->backup_bytes = backup_bytes;
	pthread_mutex_init(&k->removal, NULL);
	loop_start(&k->keeping, keep_on, k, "keeper");
	loop_start(&k->preparing, prepare_on, k, "keeper");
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
keeper_renew_log(struct keeper *k)
{
	enum err e;

	pthread_mutex_lock(&k->removal);
	e = k->holds > 0 ? ERR_TAKEN : env_renew_log(k->env);
	pthread_mutex_unlock(&k->removal);
	return e;
}

void
keeper_stop(struct keeper **kp)
{
	struct keeper *k = *kp;

	if (k == NULL)
		return;
	loop_stop(&k->keeping);
	loop_stop(&k->preparing);
	pthread_mutex_destroy(&k->removal);
	free(k);
	*kp = NULL;
}
