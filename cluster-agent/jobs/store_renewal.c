#include "config.h"

#include <sysexits.h>
#include <unistd.h>

#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/bdb/env.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/env_log.h"
#include "store/bdb/purge/old_files.h"
#include "store/bdb/tables/counters.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/custody.h"
#include "store/process/role.h"
#include "store/process/store.h"

#define LEAVE_MS 2000 /* for workers to finish what they do, and leave */
#define LOOK_MS  1

/*
 * The pause copies the open segment and writes the cache's changed pages.  Both
 * are drained before it, in at most so many rounds.
 */
#define MAX_ROUNDS          4
#define SHORT_CHECKPOINT_MS 200

/* Appends get a turn or two in between, so none waits for long. */
#define THROTTLE_LOCKED_MS 20
#define THROTTLE_FREE_MS   1

/* One that has died keeps its slot, so the custodian notices it. */
static enum err
await_workers(struct custody *custody)
{
	const int64_t deadline = clock_mono_ms() + LEAVE_MS;
	struct custody_member m;

	while (custody_members(custody, &m, 1) > 0) {
		if (clock_mono_ms() >= deadline)
			return ERR_BUSY;
		clock_sleep_ms(LOOK_MS);
	}
	return custody_seize(custody, LEAVE_MS);
}

static enum err
reopen_alone(const struct store_renewal *r)
{
	const struct env_options o = {.dir = r->conf->data,
	    .cache_bytes = (size_t)r->conf->cache_mb << 20,
	    .recover = true,
	    .sync = r->conf->durability == CONF_DISK};
	struct role *role = store_role(r->store);
	const int64_t start = clock_mono_ms();
	enum err e;

	role_note_reopening(role, true);
	custody_dismiss(r->custody);
	if ((e = await_workers(r->custody)) == ERR_OK &&
	    (e = env_copy_keep_id(r->env)) == ERR_OK)
		e = env_reopen(r->env, &o);
	if (e == ERR_RECOVERY || custody_admit(r->custody) != ERR_OK) {
		log_error("purge", "the store could not be opened again, and "
				   "will be recovered");
		role_note_reopening(role, false);
		_exit(EX_TEMPFAIL);
	}
	role_note_reopening(role, false);
	log_info("purge", "the store was closed for %lld ms",
	    (long long)(clock_mono_ms() - start));
	return e;
}

/* Each round has only what was appended during the one before. */
static enum err
drain_open_segment(struct env *env)
{
	struct reclaim r = {.scope = RECLAIM_OPEN_SEGMENT};
	unsigned int round = 0;
	enum err e;

	do
		e = reclaim_run(env, &r);
	while (e == ERR_OK && r.segments > 0 && ++round < MAX_ROUNDS);
	return e == ERR_DISK_FULL ? ERR_OK : e;
}

struct throttle {
	struct env *env;
	struct loop loop;
};

/* A txn_body_f. */
static enum err
hold_write_lock(struct txn *tx, void *loop)
{
	struct counters unused;
	const enum err e = tbl_counters_get_for_update(tx, &unused);

	if (e == ERR_OK)
		loop_sleep(loop, THROTTLE_LOCKED_MS);
	return e;
}

static void *
throttle_writes(void *throttle)
{
	struct throttle *t = throttle;

	while (loop_sleep(&t->loop, THROTTLE_FREE_MS))
		txn_run_once(
		    t->env, TXN_WRITE_LOCAL, hold_write_lock, &t->loop);
	return NULL;
}

/*
 * Appends to a large store change pages about as fast as a checkpoint writes
 * them, so checkpoints get shorter only while writes are throttled.
 */
static enum err
drain_cache(struct env *env)
{
	struct throttle t = {.env = env};
	unsigned int round = 0;
	int64_t start;
	enum err e;

	if (loop_begin(&t.loop, throttle_writes, &t, "purge-throttle") != 0)
		return ERR_NO_MEMORY;
	do {
		start = clock_mono_ms();
		e = env_checkpoint(env, 0);
	} while (e == ERR_OK && clock_mono_ms() - start > SHORT_CHECKPOINT_MS &&
		 ++round < MAX_ROUNDS);
	loop_stop(&t.loop);
	return e;
}

/*
 * The log is renewed twice.  The first time keeps a backup from continuing
 * across the new files, also after a crash.  The second removes images of the
 * old files' pages.
 */
static enum err
renew(void *arg)
{
	const struct store_renewal *r = arg;
	struct old_files old;
	enum err e;

	if ((e = env_renew_log(r->env)) != ERR_OK ||
	    (e = drain_open_segment(r->env)) != ERR_OK)
		return e;
	old_files_open(&old, r->env);
	if ((e = drain_cache(r->env)) == ERR_OK)
		e = reopen_alone(r);
	old_files_close(&old);
	return e == ERR_OK ? env_renew_log(r->env) : e;
}

static enum err
renew_unless_held(void *arg)
{
	const struct store_renewal *r = arg;

	return keeper_run_unless_held(r->keeper, renew, arg);
}

enum err
store_renewal_run(struct store_renewal *r)
{
	if (!store_vouched(r->store))
		return ERR_UNAVAILABLE;
	return reclaimer_pause(r->reclaimer, renew_unless_held, r);
}
