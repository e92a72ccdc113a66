#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "store/base/clock.h"
#include "store/base/log.h"
#include "store/bdb/handles.h"
#include "store/bdb/sockets.h"
#include "store/bdb/txn.h"

#define TRIES 24
#define MOST_DOUBLINGS \
	6 /* the pause begins with 1 ms, and doubles so often at most */

/* Begin a snapshot; on a replica the library refuses it: EINVAL (BDB4572). */
static int
begin_snapshot(struct txn *tx)
{
	DB_ENV *h = tx->env->handle;
	int r;

	if (atomic_load_explicit(&tx->env->is_replica, memory_order_relaxed))
		return 0;
	r = h->txn_begin(h, NULL, &tx->handle, DB_TXN_SNAPSHOT);
	return r == EINVAL && tx->env->group.conf != NULL ? 0 : r;
}

static enum err
txn_begin(struct txn *tx)
{
	DB_ENV *h = tx->env->handle;
	int r;

	tx->handle = NULL;
	if ((r = env_fault(tx->env)) != 0)
		return env_err(r);
	if (tx->kind == TXN_READ)
		return env_err(begin_snapshot(tx));
	return env_err(h->txn_begin(h, NULL, &tx->handle, 0));
}

/*
 * Whether a quorum has acknowledged a commit.  The library compares places in
 * the log, and keeps the last that each node acknowledged for as long as a
 * process has the environment open, even when the log was rolled back since
 * (5.3.28: max_ack is never reset).  What is written at those places next would
 * count as acknowledged at once.  So a process believes acknowledgements in a
 * single generation of the log, that of its first commit as master; a node that
 * is master once more has begun anew.
 */
static _Thread_local bool were_missing;

/* That of the log now; 0: the library does not say. */
static uint32_t
log_generation(struct env *env)
{
	DB_ENV *h = env->handle;
	DB_REP_STAT *stat;
	uint32_t gen;

	if (h->rep_stat(h, &stat, 0) != 0)
		return 0;
	gen = stat->st_gen;
	free(stat);
	return gen;
}

void
txn_note_event(uint32_t event)
{
	if (event == DB_EVENT_REP_PERM_FAILED)
		were_missing = true;
}

static void
await_acks(struct env *env)
{
	_Atomic uint32_t *believed = &env->acks_generation;
	uint32_t none = 0;

	were_missing = false;
	if (atomic_load(believed) == 0)
		atomic_compare_exchange_strong(
		    believed, &none, log_generation(env));
}

static bool
acks_came(struct env *env)
{
	return !were_missing &&
	       log_generation(env) == atomic_load(&env->acks_generation);
}

/* A sockets_work_f.  A flush that fails panics the environment. */
static void
flush_log(void *arg)
{
	DB_ENV *h = arg;

	h->log_flush(h, NULL);
}

/*
 * Send the transaction to the replicas, and flush our own log while they flush
 * theirs.  A commit that flushes by itself would do so after they have
 * answered.  It would also tell them to flush after each record of what was
 * sent together (5.3.28: __rep_log_split leaves REPCTL_FLUSH set).
 */
static int
commit_in_group(struct txn *tx)
{
	DB_ENV *h = tx->env->handle;
	int r;

	if (!tx->env->is_synced)
		return tx->handle->commit(tx->handle, DB_TXN_WRITE_NOSYNC);
	sockets_use_next_wait(flush_log, h);
	r = tx->handle->commit(tx->handle, DB_TXN_WRITE_NOSYNC);
	sockets_use_next_wait(NULL, NULL);
	/* Finds nothing to do, unless the library did not wait. */
	return r == 0 ? h->log_flush(h, NULL) : r;
}

static int
commit_alone(struct txn *tx)
{
	uint32_t flags = 0;

	if (tx->kind == TXN_WRITE_LATER)
		flags = DB_TXN_NOSYNC;
	else if (tx->kind == TXN_WRITE_HELD)
		flags = DB_TXN_WRITE_NOSYNC;
	return tx->handle->commit(tx->handle, flags);
}

/*
 * Commit.  If that fails, the transaction may be in the log all the same, and
 * only recovery can tell.
 */
static enum err
txn_commit(struct txn *tx)
{
	bool in_group = tx->kind == TXN_WRITE && tx->env->group.conf != NULL;
	enum err e;
	int r;

	if (in_group)
		await_acks(tx->env);
	r = in_group ? commit_in_group(tx) : commit_alone(tx);
	if ((e = env_err(r)) == ERR_OK && in_group && !acks_came(tx->env))
		return ERR_NOT_ACKED;
	if (tx->kind == TXN_READ || e == ERR_OK || e == ERR_DEADLOCK ||
	    e == ERR_RECOVERY)
		return e;
	log_error("txn", "committing: %s; the store must be recovered",
	    db_strerror(r));
	env_panic(tx->env);
	return ERR_RECOVERY;
}

/* Commit or abort.  The library frees the handle in any case. */
static enum err
txn_end(struct txn *tx, enum err e)
{
	int r;

	if (tx->handle == NULL)
		return e;
	if (e == ERR_OK && (e = env_err(env_fault(tx->env))) == ERR_OK)
		return txn_commit(tx);
	if ((r = tx->handle->abort(tx->handle)) != 0)
		return env_err(r);
	return e;
}

/* Sleep for a random time below a bound that doubles with each try. */
static void
pause_before(unsigned int tries)
{
	int64_t bound = 1 << (tries < MOST_DOUBLINGS ? tries : MOST_DOUBLINGS);
	unsigned char dice = 0;

	if (getrandom(&dice, sizeof(dice), 0) != (ssize_t)sizeof(dice))
		dice = 128;
	clock_sleep_ms(bound * dice / 255);
}

static enum err
run_body(struct txn *tx, txn_body_f *body, void *arg)
{
	static _Thread_local bool is_running;
	enum err e;

	assert(!is_running); /* the two would wait for each other's locks */
	is_running = true;
	e = body(tx, arg);
	is_running = false;
	return e;
}

enum err
txn_repeat(struct txn *tx, txn_body_f *body, void *arg)
{
	enum err e;

	for (tx->tries = 0; tx->tries < TRIES; tx->tries++) {
		if (tx->tries > 0)
			pause_before(tx->tries);
		if ((e = txn_begin(tx)) == ERR_OK)
			e = txn_end(tx, run_body(tx, body, arg));
		if (tx->forget != NULL)
			tx->forget(tx);
		if (e != ERR_DEADLOCK)
			return e;
	}
	log_warn("txn", "gave up after %d deadlocks", TRIES);
	return ERR_BUSY;
}

enum err
txn_run_once(struct env *env, enum txn_kind kind, txn_body_f *body, void *arg)
{
	struct txn tx = {.kind = kind, .env = env};
	enum err e;

	if ((e = env_hold_tables(env)) != ERR_OK)
		return e;
	e = txn_repeat(&tx, body, arg);
	env_release_tables(env);
	return e;
}
