/*
 * txn - the one place where transactions begin, commit, fail and repeat.
 *
 * Every operation on a table runs inside a body given to txn_run_once(),
 * transaction_read() or transaction_write(), and no other code knows what a
 * deadlock is.  A body must not begin another transaction: the two would wait
 * for each other's locks.
 *
 * A write gives up its locks before its commit is flushed, so that the next one
 * runs meanwhile.  That one may therefore read rows that are not on the disk
 * yet.  A TXN_WRITE returns only when they are, even if it wrote nothing.
 */
#ifndef STORE_BDB_TXN_H
#define STORE_BDB_TXN_H

#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/env.h"

struct __db_txn; /* the library's DB_TXN */
struct buf;
struct defaults;
struct policies;
struct result_cache;

enum txn_kind {
	TXN_READ, /* a snapshot, which never waits for a writer */
	TXN_WRITE,
	TXN_WRITE_HELD,  /* its commit outlives all processes, but perhaps not
			    the machine; a body may choose it, see struct txn */
	TXN_WRITE_LATER, /* its commit need not be on disk: it may be lost */
	TXN_WRITE_LOCAL  /* like TXN_WRITE_HELD, and never replicated */
};

struct txn {
	enum txn_kind kind; /* the body of a write may change it to another */
	struct env *env;
	struct __db_txn *handle;
	struct buf *writes; /* the write set; NULL: it is not replicated */
	unsigned int tries; /* how often it was tried before */
	uint64_t end;  /* of a read: all below it is committed; 0: unknown */
	uint64_t seen; /* the position behind the newest event that was read */
	struct defaults *defaults; /* see defaults_get() */
	bool knows_defaults;       /* defaults is what $settings says */
	struct policies *policies; /* see defaults_get_policies() */
	bool knows_policies;
	void (*forget)(struct txn *); /* called after each try; may be NULL */
	/* A cache of result_streams.c, freed after each try; may be NULL. */
	struct result_cache *result_cache;
	/* Called with the body's argument between a commit and its flush. */
	void (*committed)(void *arg);
};

/*
 * What runs in a transaction.  It may run several times, so it must give the
 * same result when it is repeated.  If it returns an error, the transaction is
 * aborted.
 */
typedef enum err txn_body_f(struct txn *, void *arg);

/*
 * Run body in a transaction and commit it, on an environment that the caller
 * has open.  After a deadlock it is tried again, up to a bound, with growing
 * random pauses.
 *
 * ERR_BUSY: deadlocked too often.  ERR_RECOVERY: the store must be recovered.
 * In a cluster, a write also has the errors of txn_propose_f.  Else the result
 * of body.
 */
enum err txn_run_once(struct env *, enum txn_kind, txn_body_f *, void *arg);

/* The same for a caller that has set kind, env and end. */
enum err txn_repeat(struct txn *, txn_body_f *, void *arg);

/* An entry of the cluster's Raft log.  All zero: none. */
struct log_point {
	uint64_t index, term;
	uint64_t digest; /* of the history up to it; 0: unknown */
};

/*
 * Commit a write set in the cluster, while its transaction is still open.  An
 * empty one adds no entry: it confirms that the transaction read current data.
 *
 * ERR_DEADLOCK: the tables lack an entry; run the transaction again.
 * ERR_NOT_MASTER: nothing was written.  ERR_NOT_ACKED: the outcome is unknown.
 */
struct txn_proposal {
	struct slice rows;
	struct log_point entry; /* in: the tables' last one; out: new */
};
typedef enum err txn_propose_f(void *arg, struct txn_proposal *);

/*
 * From now on, propose each write of this process before it is committed.  No
 * transaction may be running.
 */
void txn_replicate(struct env *, txn_propose_f *, void *arg);

#endif
