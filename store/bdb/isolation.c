#include "config.h"

#include <assert.h>

#include "store/bdb/handles.h"
#include "store/bdb/isolation.h"

/*
 * The lock belongs to the transaction, so it takes part in the library's search
 * for deadlocks, and is released at the end.  The object is shorter than any
 * that the library locks for itself.
 */
static enum err
take_write_lock(const struct txn *tx)
{
	DB_ENV *h = tx->env->handle;
	char name[] = "write";
	DBT object = {.data = name, .size = sizeof(name)};
	DB_LOCK lock;

	return env_err(h->lock_get(h, tx->handle->id(tx->handle), 0, &object,
	    tx->kind == TXN_READ ? DB_LOCK_READ : DB_LOCK_WRITE, &lock));
}

/*
 * The previous writer may have committed, and not published that yet.  What
 * this transaction tells a client can depend on it, so it is published here.
 */
enum err
isolation_enter(struct txn *tx)
{
	struct undo_log *log = tx->env->undo_log;
	enum err e;

	assert(tx->handle != NULL || tx->kind == TXN_READ);
	if (tx->has_snapshot)
		return ERR_OK;
	if (tx->handle != NULL) {
		if ((e = take_write_lock(tx)) != ERR_OK)
			return e;
		undo_log_publish(log, undo_log_end(log));
	}
	if (tx->kind != TXN_READ)
		tx->ticket = row_cache_begin(tx->env->row_cache);
	tx->snapshot = undo_log_snapshot(log);
	tx->has_snapshot = true;
	return ERR_OK;
}

static enum err
report_state(struct txn *tx, enum undo_state state, const struct buf *found)
{
	assert(tx->kind == TXN_READ && tx->has_snapshot);
	if (state == UNDO_EXPIRED) {
		tx->expiries++;
		return ERR_DEADLOCK;
	}
	return state == UNDO_FOUND ? buf_error(found) : ERR_NO_EVENT;
}

enum err
isolation_find(
    struct txn *tx, struct undo_key row, struct buf *value, bool *is_changed)
{
	const enum undo_state state =
	    undo_log_find(tx->env->undo_log, tx->snapshot, row, value);

	*is_changed = state != UNDO_UNCHANGED;
	return *is_changed ? report_state(tx, state, value) : ERR_OK;
}

enum err
isolation_find_deleted(struct txn *tx, struct undo_key from, struct buf *key)
{
	return report_state(tx,
	    undo_log_find_deleted(tx->env->undo_log, tx->snapshot, from, key),
	    key);
}
