#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/random.h>

#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/continuous_backup/commit_mark.h"
#include "store/bdb/handles.h"
#include "store/bdb/interrupt.h"
#include "store/bdb/isolation.h"
#include "store/bdb/overlay.h"
#include "store/bdb/recovery/flush_mark.h"
#include "store/bdb/segments/chunk_cache.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/txn.h"
#include "store/bdb/write_set.h"

#define TRIES 24
#define MOST_DOUBLINGS \
	6 /* the pause begins with 1 ms, and doubles so often at most */

/*
 * A read whose snapshot has expired so often keeps writers out on its next try.
 * Either it is too slow for them, or one transaction has filled the undo log.
 */
#define MAX_EXPIRIES 2

/* Most write sets fit, and so are not copied as they grow. */
#define WRITE_SET_ROOM ((size_t)256 << 10)

static enum err
begin_handle(struct txn *tx)
{
	DB_ENV *h = tx->env->handle;
	int r = h->txn_begin(h, NULL, &tx->handle, 0);

	if (r == 0)
		interrupt_register(tx->handle->id(tx->handle));
	return env_err(r);
}

static enum err
txn_begin(struct txn *tx)
{
	enum err e = env_err(env_fault(tx->env));

	tx->handle = NULL;
	tx->has_snapshot = tx->lacks_chunk = false;
	if (e != ERR_OK ||
	    (tx->kind == TXN_READ && tx->expiries < MAX_EXPIRIES))
		return e;
	return begin_handle(tx);
}

static int
abort_handle(struct txn *tx)
{
	interrupt_unregister();
	return tx->handle->abort(tx->handle);
}

void
txn_replicate(struct env *env, txn_propose_f *propose, void *arg)
{
	env->propose = propose;
	env->propose_arg = arg;
}

/*
 * If a commit or its flush fails, the transaction may be in the log all the
 * same, and only recovery can tell.
 */
static enum err
check_commit(struct env *env, int r)
{
	const enum err e = env_err(r);

	if (e == ERR_OK || e == ERR_DEADLOCK || e == ERR_RECOVERY)
		return e;
	log_error("txn", "committing: %s; the store must be recovered",
	    db_strerror(r));
	env_panic(env);
	return ERR_RECOVERY;
}

enum err
txn_flush(struct env *env)
{
	enum err e;

	env_pin(env);
	e = check_commit(env, flush_mark_flush(env));
	env_unpin(env);
	return e;
}

static enum err
txn_commit(struct txn *tx, void *arg)
{
	const uint64_t undo_end = undo_log_end(tx->env->undo_log);
	const bool needs_flush = tx->kind == TXN_WRITE && tx->env->syncs;
	int r;

	interrupt_unregister();
	flush_mark_log(tx->env);
	r = tx->handle->commit(tx->handle,
	    tx->kind == TXN_WRITE_LATER ? DB_TXN_NOSYNC : DB_TXN_WRITE_NOSYNC);
	/* Only now: what a snapshot shows must be covered by the next flush. */
	if (r == 0 && tx->has_snapshot) {
		undo_log_publish(tx->env->undo_log, undo_end);
		row_cache_commit(tx->env->row_cache, tx->ticket);
	}
	tx->lacks_flush = r == 0 && needs_flush && tx->may_leave_flush;
	if (r == 0 && tx->committed != NULL)
		tx->committed(tx, arg);
	if (r == 0 && needs_flush && !tx->lacks_flush)
		r = flush_mark_flush(tx->env);
	return check_commit(tx->env, r);
}

/* Commit or abort.  The library frees the handle in any case. */
static enum err
txn_end(struct txn *tx, enum err e, void *arg)
{
	int r;

	if (e == ERR_OK && (e = env_err(env_fault(tx->env))) == ERR_OK &&
	    tx->kind != TXN_READ)
		return txn_commit(tx, arg);
	if (tx->handle == NULL)
		return env_is_sound(tx->env) ? e : ERR_RECOVERY;
	return (r = abort_handle(tx)) == 0 ? e : env_err(r);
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

/* Write what waits in memory; first the events that positions lead to. */
static enum err
write_deferred(struct txn *tx)
{
	enum err e = event_log_flush(tx);

	if (e != ERR_OK || (e = tbl_positions_flush(tx)) != ERR_OK ||
	    (e = overlay_flush_all(tx)) != ERR_OK)
		return e;
	return event_log_finish_segment(tx);
}

/* Run the body of a write, and collect its write set. */
static enum err
record_body(struct txn *tx, txn_body_f *body, void *arg, struct buf *rows)
{
	enum err e;

	buf_reserve(rows, WRITE_SET_ROOM);
	tx->writes = rows;
	if ((e = run_body(tx, body, arg)) == ERR_OK &&
	    (rows->n > 0 || tx->needs_mark))
		e = commit_mark_advance(tx, NULL);
	tx->writes = NULL;
	return e == ERR_OK ? buf_error(rows) : e;
}

static enum err
run_journaled(struct txn *tx, txn_body_f *body, void *arg)
{
	struct buf rows = {0};
	enum err e = record_body(tx, body, arg, &rows);

	if (e == ERR_OK)
		e = journal_add(tx, buf_slice(&rows));
	buf_fini(&rows);
	return e;
}

/* One try of a write in a cluster. */
struct replicated_write {
	struct txn *tx;
	void *arg; /* of the body */
	struct buf rows;
	struct txn_proposal proposal;
	bool has_pending; /* the tables lack proposal.entry */
};

static enum err
ask_cluster(struct replicated_write *w, enum txn_step step)
{
	struct env *env = w->tx->env;
	struct txn_proposal *p = &w->proposal;
	enum err e;

	p->step = step;
	p->rows = step == TXN_STEP_COMMIT || step == TXN_STEP_SUBMIT
		      ? buf_slice(&w->rows)
		      : slice_str("");
	e = env->propose(env->propose_arg, p);
	atomic_store(&env->is_pipelined, p->commit_ms > 0);
	return e;
}

/* Takes the write lock, so the tables stay as they are. */
static enum err
read_base(struct replicated_write *w)
{
	enum err e = tbl_cluster_get_applied(w->tx, &w->proposal.entry);

	return e == ERR_OK
		   ? tbl_cluster_get_position(w->tx, &w->proposal.position)
		   : e;
}

/* Let the transaction see the entries that are on their way to the tables. */
static enum err
write_pending_rows(struct replicated_write *w)
{
	struct txn_proposal *p = &w->proposal;
	enum err e = read_base(w);
	const uint64_t applied = p->entry.index;

	if (e != ERR_OK)
		return e;
	e = ask_cluster(w, TXN_STEP_FETCH);
	if (e != ERR_OK && e != ERR_DEADLOCK)
		return ERR_NOT_MASTER;
	w->has_pending = p->entry.index != applied;
	w->tx->overlay = overlay_new();
	return e == ERR_OK ? write_set_apply(w->tx, buf_slice(&p->pending)) : e;
}

/*
 * Have the cluster commit the rows that the body wrote.  The tables then note
 * the new entry, and the transaction need not be flushed: the Raft log is.
 */
static enum err
commit_in_cluster(struct replicated_write *w)
{
	enum err e;

	assert(!w->has_pending); /* the tables hold only committed entries */
	w->tx->kind = TXN_WRITE_LOCAL;
	if ((e = write_deferred(w->tx)) != ERR_OK)
		return e;
	if ((e = read_base(w)) != ERR_OK ||
	    (e = ask_cluster(w, TXN_STEP_COMMIT)) != ERR_OK || w->rows.n == 0)
		return e;
	/* The entry is committed.  If this fails, the agent applies it. */
	if ((e = journal_add(w->tx, buf_slice(&w->rows))) == ERR_OK)
		e = tbl_cluster_put_applied(w->tx, &w->proposal.entry);
	return e == ERR_OK ? e : ERR_NOT_ACKED;
}

/* Ends the transaction, and leaves its rows to the agent. */
static enum err
commit_pipelined(struct replicated_write *w)
{
	struct txn *tx = w->tx;
	const bool has_rows = w->rows.n > 0;
	enum err e = has_rows ? ask_cluster(w, TXN_STEP_SUBMIT) : ERR_OK;

	if (e != ERR_OK)
		return txn_end(tx, e, w->arg);
	if ((e = env_err(abort_handle(tx))) != ERR_OK)
		return e == ERR_RECOVERY ? e : ERR_NOT_ACKED;
	if (tx->submitted != NULL)
		tx->submitted(w->arg,
		    has_rows || w->has_pending ? w->proposal.commit_ms : 0);
	e = ask_cluster(w, has_rows ? TXN_STEP_AWAIT : TXN_STEP_CONFIRM);
	return e == ERR_OK ? e : ERR_NOT_ACKED;
}

/* An error that pending rows may have caused holds only if they commit. */
static enum err
abort_replicated(struct replicated_write *w, enum err e)
{
	e = txn_end(w->tx, e, w->arg);
	if (!w->has_pending || e == ERR_RECOVERY)
		return e;
	return ask_cluster(w, TXN_STEP_AWAIT) == ERR_OK ? e : ERR_NOT_MASTER;
}

/* Nothing could follow a large write set, so it is not written twice. */
static bool
is_pipelined(const struct replicated_write *w)
{
	return w->has_pending || (w->proposal.commit_ms > 0 &&
				     w->rows.n <= TXN_MAX_PENDING_BYTES);
}

/* Ends the transaction. */
static enum err
run_replicated(struct txn *tx, txn_body_f *body, void *arg)
{
	struct replicated_write w = {.tx = tx, .arg = arg};
	enum err e = ERR_OK;

	if (atomic_load(&tx->env->is_pipelined))
		e = write_pending_rows(&w);
	buf_fini(&w.proposal.pending);
	if (e == ERR_OK)
		e = record_body(tx, body, arg, &w.rows);
	if (e != ERR_OK)
		e = abort_replicated(&w, e);
	else if (is_pipelined(&w))
		e = commit_pipelined(&w);
	else
		e = txn_end(tx, commit_in_cluster(&w), arg);
	buf_fini(&w.rows);
	return e;
}

static enum err
try_body(struct txn *tx, txn_body_f *body, void *arg)
{
	const enum txn_kind kind = tx->kind;
	const bool is_recorded = kind != TXN_READ && kind != TXN_WRITE_LOCAL;
	enum err e;

	if ((e = txn_begin(tx)) != ERR_OK)
		return e;
	if (tx->env->propose != NULL && is_recorded) {
		e = run_replicated(tx, body, arg);
	} else {
		e = is_recorded && tx->env->journal != NULL
			? run_journaled(tx, body, arg)
			: run_body(tx, body, arg);
		if (e == ERR_OK)
			e = write_deferred(tx);
		e = txn_end(tx, e, arg);
	}
	overlay_free(&tx->overlay);
	event_log_forget(tx);
	tbl_positions_forget(tx);
	tx->kind = kind;
	return e;
}

/*
 * A read is repeated when it meets rows that a writer has not committed yet. In
 * a cluster that can take seconds, so wait for the write lock.
 */
static void
await_writer(struct env *env)
{
	struct txn waiting = {.kind = TXN_READ, .env = env};

	if (env_fault(env) != 0 || begin_handle(&waiting) != ERR_OK)
		return;
	isolation_enter(&waiting);
	abort_handle(&waiting);
}

static enum err
repeat_body(struct txn *tx, txn_body_f *body, void *arg)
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
		tx->metadata_lookups = 0;
		tx->knows_result_names = false;
		if (e != ERR_DEADLOCK)
			return e;
		if (tx->lacks_chunk)
			return ERR_OFFLOADED;
	}
	log_warn("txn", "gave up after %d deadlocks", TRIES);
	return ERR_BUSY;
}

enum err
txn_repeat(struct txn *tx, txn_body_f *body, void *arg)
{
	enum err e;

	env_pin(tx->env);
	e = repeat_body(tx, body, arg);
	env_unpin(tx->env);
	return e;
}

enum err
txn_run_once(struct env *env, enum txn_kind kind, txn_body_f *body, void *arg)
{
	struct txn tx = {.kind = kind, .env = env};
	enum err e;

	while ((e = txn_repeat(&tx, body, arg)) == ERR_OFFLOADED &&
	       !tx.is_prefetch && chunk_cache_await(env->dir) != ERR_OFFLOADED)
		continue;
	chunk_cache_release();
	return e;
}
