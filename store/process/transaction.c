#include "config.h"

#include <assert.h>

#include "lib/clock.h"
#include "store/bdb/disk_space.h"
#include "store/bdb/segments/chunk_cache.h"
#include "store/bdb/txn.h"
#include "store/process/bucket_turns.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/role.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/read/stream.h"

#define DURABLE_POLL_MS 1 /* whether what was read is on the disk */
#define ARRIVAL_POLL_MS 1 /* for what the master has sent */

/*
 * Snapshots see a commit before it is on the disk.  If the process that was
 * flushing has died, it never gets there.  So what was read is not shown to
 * anybody before its writer knows that it stays.  In a cluster it is on the
 * disks of a majority before the transaction commits.
 */
static enum err
await_durable(struct store *st, const struct txn *tx, int64_t deadline)
{
	struct role *role = store_role(st);

	if (tx->kind != TXN_READ || tx->seen == 0 || role_has_peers(role) ||
	    role_acked(role) == 0)
		return ERR_OK;
	while (role_acked(role) < tx->seen) {
		if (env_panicked(tx->env) || !store_is_current(st))
			return ERR_RECOVERY;
		if (clock_mono_ms() >= deadline)
			return ERR_UNAVAILABLE;
		clock_sleep_ms(DURABLE_POLL_MS);
	}
	return ERR_OK;
}

/*
 * False: the write must not begin, since within the library it would fail
 * halfway.  The disk is asked once if it has room: that is 2 % of an append.
 */
static bool
check_space(struct txn *tx)
{
	tx->is_in_reserve = disk_space_is_in_reserve(tx->env);
	return tx->is_in_reserve ? !disk_space_is_low(tx->env)
				 : !disk_space_is_at_file_limit(tx->env);
}

/* Whether a flush proves anything: the agent may have recovered before it. */
static bool
has_survived(struct store *st, struct env *env)
{
	return env_is_sound(env) && store_is_current(st);
}

/* unflushed: as for transaction_commit(); NULL: a write is flushed here. */
static enum err
run_txn(struct store *st, enum txn_kind kind, txn_body_f *body, void *arg,
    struct env **unflushed)
{
	int64_t deadline = store_deadline(st);
	struct role *role = store_role(st);
	const bool is_replicated = kind != TXN_READ && role_has_peers(role);
	struct txn tx = {.kind = kind,
	    .is_migrating = store_is_migrating(st),
	    .may_leave_flush = unflushed != NULL && !is_replicated};
	struct env *env;
	enum err e;

	for (;;) {
		if ((e = store_enter(st, deadline, &env)) != ERR_OK)
			return e;
		tx.env = env;
		tx.seen = 0;
		/*
		 * Up to where a reader of $all may go: below it, all is
		 * committed.  Asked for before the snapshot is made, so that
		 * that has all of it.  It does not stand in a table: a row that
		 * every commit writes and every reader reads would keep the
		 * writers waiting, since the library's latches let readers pass
		 * first.
		 */
		tx.end = kind == TXN_READ ? role_acked(role) : 0;
		if (kind != TXN_READ && !check_space(&tx))
			e = ERR_DISK_FULL;
		else
			e = txn_repeat(&tx, body, arg);
		if (unflushed != NULL && tx.lacks_flush) {
			assert(e == ERR_OK);
			*unflushed = env;
			store_hold(st);
			store_exit(st, e);
			return e;
		}
		if (e == ERR_OK)
			e = await_durable(st, &tx, deadline);
		if (e != ERR_OK && env_panicked(env))
			e = ERR_RECOVERY;
		if ((e == ERR_NO_MEMORY || e == ERR_IO) &&
		    disk_space_is_low(env))
			e = ERR_DISK_FULL;
		if (e == ERR_OK && kind != TXN_READ && !is_replicated &&
		    !has_survived(st, env))
			e = ERR_RECOVERY;
		store_exit(st, e);
		/* The cluster may have committed it, and failed over. */
		if (e == ERR_RECOVERY && is_replicated)
			return ERR_NOT_ACKED;
		if (e != ERR_RECOVERY)
			return e;
	}
}

enum err
transaction_read(struct store *st, transaction_f *body, void *arg)
{
	enum err e = run_txn(st, TXN_READ, body, arg, NULL);

	if (e != ERR_OFFLOADED || !bucket_turns_take())
		return e;
	while (e == ERR_OFFLOADED &&
	       chunk_cache_await(store_dir(st)) != ERR_OFFLOADED) {
		bucket_turns_note_progress();
		e = run_txn(st, TXN_READ, body, arg, NULL);
	}
	chunk_cache_release();
	bucket_turns_give();
	return e;
}

enum err
transaction_commit(
    struct store *st, transaction_f *body, void *arg, struct env **unflushed)
{
	const enum err e = run_txn(st, TXN_WRITE, body, arg, unflushed);

	if (e == ERR_OFFLOADED)
		chunk_cache_request(store_dir(st), NULL);
	return e;
}

enum err
transaction_flush(struct store *st, struct env *unflushed)
{
	const enum err e =
	    txn_flush(unflushed) == ERR_OK && has_survived(st, unflushed)
		? ERR_OK
		: ERR_RECOVERY;

	store_release(st, e);
	return e;
}

enum err
transaction_write(struct store *st, transaction_f *body, void *arg)
{
	return transaction_commit(st, body, arg, NULL);
}

static enum err
why_not_master(struct role *role)
{
	struct role_view now;

	role_look(role, &now);
	return now.kind == ROLE_REPLICA ? ERR_NOT_MASTER : ERR_NO_MASTER;
}

bool
transaction_confirm_master(struct store *st, uint64_t *tenure)
{
	struct txn_proposal p = {
	    .step = TXN_STEP_CONFIRM, .rows = slice_str("")};

	return role_is_master(store_role(st), tenure) &&
	       (!store_confirms_reads(st) ||
		   agent_link_propose(store_agent_link(st), &p) == ERR_OK);
}

enum err
transaction_as_master(struct store *st, transaction_f *body, void *arg)
{
	struct role *role = store_role(st);
	uint64_t began, now;
	enum err e;

	if (!role_has_peers(role))
		return transaction_read(st, body, arg);
	if (!transaction_confirm_master(st, &began))
		return why_not_master(role);
	e = transaction_read(st, body, arg);
	if (!role_is_master(role, &now) || now != began)
		return why_not_master(role);
	return e;
}

static enum err
read_end(struct txn *tx, void *arg)
{
	return stream_end(tx, arg);
}

enum err
transaction_read_end(struct store *st, uint64_t *position)
{
	return transaction_read(st, read_end, position);
}

enum err
transaction_await_end(struct store *st, uint64_t position)
{
	int64_t deadline = store_deadline(st);
	uint64_t end = 0;
	enum err e;

	while (
	    (e = transaction_read_end(st, &end)) == ERR_OK && end < position) {
		if (clock_mono_ms() >= deadline)
			return ERR_BEHIND;
		clock_sleep_ms(ARRIVAL_POLL_MS);
	}
	return e;
}
