/*
 * commit_group - jobs of the writer that share a transaction, and what becomes
 * of each.
 *
 * Private to writer.c, which decides which jobs are grouped, and when.
 */
#ifndef STORE_PROCESS_WRITER_COMMIT_GROUP_H
#define STORE_PROCESS_WRITER_COMMIT_GROUP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/process/writer/writer.h"

#define COMMIT_GROUP_MAX_JOBS 1024 /* 10% faster for BatchAppend than 256 */

struct env;
struct indexing;

struct job {
	const struct change *change;
	struct job *next;
	size_t bytes;
	size_t events; /* and conditions, tasks, and those erased */
	int64_t queued_us;
	enum err result;
	bool is_unfinished; /* no result yet: its condition must resume */
	bool was_deferred;
	/* Called with the result; NULL: a thread waits for it. */
	writer_done_f *done;
	void *arg;
	_Atomic uint32_t round; /* of its group; may grow while it is queued */
	atomic_bool is_done;
};

struct job commit_group_job(const struct change *);

struct commit_group {
	struct store *store;
	struct indexing *indexing;
	struct job **jobs; /* the caller's memory */
	size_t n, events, bytes, conditions;
	/* Whether to prefetch, as each group tells the next.  NULL: never. */
	atomic_bool *is_cold;
	/*
	 * Called at a commit that does not set unflushed; may be NULL.  After
	 * either kind, another commit group may use the indexing.
	 */
	void (*committed)(void *arg);
	/* Likewise for a pipelined write: see struct txn. */
	void (*submitted)(void *arg, unsigned int commit_ms);
	void *arg;
	uint64_t opening; /* the env_opening() of its latest try */
	/*
	 * The opening of the commit group before it, if that is not finished;
	 * else 0.  A recovery may undo that one, and it must then be written
	 * again first.
	 */
	uint64_t follows;
	bool is_early; /* out: it was not written, because of such a recovery */
	struct env *unflushed; /* see transaction_commit() */

	/* Private, and of its latest try. */
	bool has_begun;
	int64_t began_us;
	uint64_t begin, end; /* the next position before and after it */
	uint64_t skipped;    /* positions between those that got no event */
};

/* Add a job.  False: the commit group is full; an empty one takes any job. */
bool commit_group_add(struct commit_group *, struct job *);

/* Execute all jobs in one transaction.  The errors of writer_write(). */
enum err commit_group_write(struct commit_group *);

/* The same in halves; any thread calls the second with the first's result. */
enum err commit_group_commit(struct commit_group *);
enum err commit_group_flush(struct commit_group *, enum err);

/*
 * Give each job its result or mark it unfinished, after commit_group_write()
 * has returned e, and wake the readers.  If one job may have failed them all,
 * each is tried alone.
 */
void commit_group_complete(struct commit_group *, enum err e);

#endif
