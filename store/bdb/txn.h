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
 *
 * In a cluster, a write stays open until a majority has its rows.  Where that
 * takes long, writes are *pipelined*: a transaction takes the rows of the
 * entries that are still pending, runs its body, submits its own rows, and
 * aborts.  The next one can begin, and this one returns once the agent has
 * applied its entry.  Either way the tables hold only what Raft has committed.
 */
#ifndef STORE_BDB_TXN_H
#define STORE_BDB_TXN_H

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/bdb/env.h"

struct __db_txn; /* the library's DB_TXN */
struct defaults;
struct event_log;
struct overlay;
struct policies;
struct positions_cache;
struct result_cache;

enum txn_kind {
	TXN_READ, /* a snapshot: see isolation.h */
	TXN_WRITE,
	TXN_WRITE_HELD,  /* its commit outlives all processes, but perhaps not
			    the machine; a body may choose it, see struct txn */
	TXN_WRITE_LATER, /* its commit need not be on disk: it may be lost */
	TXN_WRITE_LOCAL  /* like TXN_WRITE_HELD, and never replicated */
};

struct txn {
	enum txn_kind kind; /* the body of a write may change it to another */
	struct env *env;
	struct __db_txn *handle; /* NULL: a read that keeps nobody waiting */
	struct buf *writes;      /* the write set; NULL: none is kept */
	struct overlay *overlay; /* of a pipelined write; else NULL */
	struct event_log *event_log;       /* of this try; may be NULL */
	struct positions_cache *positions; /* likewise */
	unsigned int tries;                /* how often it was tried before */
	unsigned int expiries; /* how often its snapshot has expired */
	bool has_snapshot;     /* this try has called isolation_enter() */
	bool is_in_reserve;    /* of a write: see disk_space.h */
	bool is_migrating;     /* see store_set_migrating() */
	bool is_prefetch; /* a read that only fills caches: rows may be wrong */
	bool lacks_chunk; /* this try has failed on an offloaded block */
	bool may_leave_flush; /* of a TXN_WRITE, to its caller */
	bool lacks_flush;     /* it has done so: call txn_flush() */
	bool needs_mark;      /* see commit_mark_touch() */
	int64_t time;         /* of a write's first event, in ticks; 0: now */
	uint64_t snapshot; /* in the undo log; a write's records begin there */
	uint64_t ticket;   /* of row_cache_begin(), for a write */
	uint64_t end;  /* of a read: all below it is committed; 0: unknown */
	uint64_t seen; /* the position behind the newest event that was read */
	struct defaults *defaults; /* see defaults_get() */
	bool knows_defaults;       /* defaults is what $settings says */
	struct policies *policies; /* see defaults_get_policies() */
	bool knows_policies;
	void (*forget)(struct txn *); /* called after each try; may be NULL */
	/* A cache of result_streams.c, freed after each try; may be NULL. */
	struct result_cache *result_cache;
	unsigned int metadata_lookups; /* by result_streams.c, in this try */
	bool knows_result_names;       /* this try has updated result_names.h */
	/* Called with the body's argument between a commit and its flush. */
	void (*committed)(const struct txn *, void *arg);
	/*
	 * Called instead when a pipelined write has given up its locks, with
	 * the time that a commit takes, or 0 if none is awaited.  The body does
	 * not run again, and the result is ERR_OK or ERR_NOT_ACKED.
	 */
	void (*submitted)(void *arg, unsigned int commit_ms);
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
 * ERR_OFFLOADED: a block that it waited for, between two tries, did not come.
 * In a cluster, a write also has the errors of txn_propose_f.  Else the result
 * of body.
 */
enum err txn_run_once(struct env *, enum txn_kind, txn_body_f *, void *arg);

/* The same for a caller that has set kind, env and end.  It awaits no block. */
enum err txn_repeat(struct txn *, txn_body_f *, void *arg);

/*
 * Flush all commits so far.  ERR_RECOVERY: they may be lost, and the store must
 * be recovered.
 */
enum err txn_flush(struct env *);

/* An entry of the cluster's Raft log.  All zero: none. */
struct log_point {
	uint64_t index, term;
	uint64_t digest; /* of the history up to it; 0: unknown */
};

/* No transaction begins on top of more pending rows than this. */
#define TXN_MAX_PENDING_BYTES ((size_t)256 << 10)

/* What a transaction asks of the cluster.  The first three need it open. */
enum txn_step {
	/*
	 * Commit the rows after entry, the tables' last one; entry becomes
	 * theirs.  Without rows, only confirm that the tables are current.
	 */
	TXN_STEP_COMMIT,
	/*
	 * Get the pending rows after entry, the tables' last one.  entry
	 * becomes the log's last, also with ERR_DEADLOCK: wait for it then.
	 */
	TXN_STEP_FETCH,
	/* Add the rows to the log right after entry; entry becomes theirs. */
	TXN_STEP_SUBMIT,
	/* Wait until entry is committed, and in the tables. */
	TXN_STEP_AWAIT,
	/*
	 * The same, and entry may be none.  With "confirm_reads", also ask a
	 * majority whether this node still leads.
	 */
	TXN_STEP_CONFIRM
};

struct txn_proposal {
	struct slice rows;
	struct log_point entry;
	enum txn_step step;
	uint64_t position;  /* of the tables' next event; to commit or fetch */
	struct buf pending; /* out: what was fetched; the caller frees it */
	unsigned int commit_ms; /* out: a commit's time; 0: do not pipeline */
};

/*
 * ERR_DEADLOCK: the transaction lacks an entry; run it again.
 * ERR_NOT_MASTER: nothing was written.  ERR_NOT_ACKED: the outcome is unknown.
 */
typedef enum err txn_propose_f(void *arg, struct txn_proposal *);

/*
 * From now on, propose each write of this process before it is committed.  No
 * transaction may be running.
 */
void txn_replicate(struct env *, txn_propose_f *, void *arg);

#endif
