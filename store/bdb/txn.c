#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/random.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/log.h"
#include "store/bdb/handles.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/txn.h"

#define TRIES 24
#define MOST_DOUBLINGS \
	6 /* the pause begins with 1 ms, and doubles so often at most */

static enum err
txn_begin(struct txn *tx)
{
	DB_ENV *h = tx->env->handle;
	uint32_t flags = tx->kind == TXN_READ ? DB_TXN_SNAPSHOT : 0;
	int r;

	tx->handle = NULL;
	if ((r = env_fault(tx->env)) != 0)
		return env_err(r);
	return env_err(h->txn_begin(h, NULL, &tx->handle, flags));
}

void
txn_replicate(struct env *env, txn_propose_f *propose, void *arg)
{
	env->propose = propose;
	env->propose_arg = arg;
}

/*
 * Have the cluster commit the rows that the body wrote.  The tables then note
 * the new entry, and the transaction need not be flushed: the Raft log is.
 */
static enum err
replicate_writes(struct txn *tx)
{
	struct txn_proposal p = {.rows = buf_slice(tx->writes)};
	enum err e = buf_error(tx->writes);

	tx->writes = NULL;
	tx->kind = TXN_WRITE_LOCAL;
	if (e != ERR_OK ||
	    (e = tbl_cluster_get_applied(tx, &p.entry)) != ERR_OK ||
	    (e = tx->env->propose(tx->env->propose_arg, &p)) != ERR_OK ||
	    p.rows.n == 0)
		return e;
	/* The entry is committed.  If this fails, the agent applies it. */
	e = tbl_cluster_put_applied(tx, &p.entry);
	return e == ERR_OK ? e : ERR_NOT_ACKED;
}

static uint32_t
commit_flags(enum txn_kind kind)
{
	if (kind == TXN_WRITE_LATER)
		return DB_TXN_NOSYNC;
	return kind == TXN_READ ? 0 : DB_TXN_WRITE_NOSYNC;
}

/*
 * Commit.  If that fails, the transaction may be in the log all the same, and
 * only recovery can tell.
 */
static enum err
txn_commit(struct txn *tx, void *arg)
{
	DB_ENV *h = tx->env->handle;
	int r = tx->handle->commit(tx->handle, commit_flags(tx->kind));
	enum err e;

	if (r == 0 && tx->committed != NULL)
		tx->committed(arg);
	if (r == 0 && tx->kind == TXN_WRITE && tx->env->syncs)
		r = h->log_flush(h, NULL);
	e = env_err(r);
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
txn_end(struct txn *tx, enum err e, void *arg)
{
	int r;

	if (e == ERR_OK && (e = env_err(env_fault(tx->env))) == ERR_OK)
		return txn_commit(tx, arg);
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

static enum err
try_body(struct txn *tx, txn_body_f *body, void *arg)
{
	const enum txn_kind kind = tx->kind;
	struct buf writes = {0};
	enum err e;

	if ((e = txn_begin(tx)) != ERR_OK)
		return e;
	if (tx->env->propose != NULL && kind != TXN_READ &&
	    kind != TXN_WRITE_LOCAL)
		tx->writes = &writes;
	if ((e = run_body(tx, body, arg)) == ERR_OK && tx->writes != NULL)
		e = replicate_writes(tx);
	e = txn_end(tx, e, arg);
	tx->kind = kind;
	tx->writes = NULL;
	buf_fini(&writes);
	return e;
}

/*
 * A read is repeated when it meets rows that a writer has not committed yet. In
 * a cluster that can take seconds, so wait for the writer's lock on the
 * counters.
 */
static void
await_writer(struct env *env)
{
	struct txn without_snapshot = {.kind = TXN_READ, .env = env};
	struct log_point applied;

	tbl_cluster_get_applied(&without_snapshot, &applied);
}

enum err
txn_repeat(struct txn *tx, txn_body_f *body, void *arg)
{
	enum err e;

	for (tx->tries = 0; tx->tries < TRIES; tx->tries++) {
		if (tx->tries > 0)
			pause_before(tx->tries);
		if (tx->tries > 0 && tx->kind == TXN_READ &&
		    tx->env->propose != NULL)
			await_writer(tx->env);
		e = try_body(tx, body, arg);
		if (tx->forget != NULL)
			tx->forget(tx);
		free(tx->result_cache);
		tx->result_cache = NULL;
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

	return txn_repeat(&tx, body, arg);
}
