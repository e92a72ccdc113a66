/*
 * scanner - making a batch of postings from a range of $all.
 *
 * Unpacking and parsing events takes most of a backfill's time, so several
 * scanners run at once, each in a thread.
 */
#ifndef STORE_MAINTENANCE_USER_INDEXES_SCANNER_H
#define STORE_MAINTENANCE_USER_INDEXES_SCANNER_H

#include "lib/background_task.h"
#include "store/maintenance/user_indexes/batch.h"

/* What scanners share.  Only is_cancelled changes while they run. */
struct scan_plan {
	struct env *env;
	bool (*proceed)(void *); /* false cancels them too */
	void *arg;
	struct index_progress from; /* the indexes, and how far each is */
	const struct user_index *indexes[INDEX_PROGRESS_SLOTS];
	size_t max_postings; /* of a batch */
	uint64_t max_bytes;  /* of its events */
	atomic_bool is_cancelled;
};

/* It starts as all zero but for the plan.  The owner frees the postings. */
struct scanner {
	const struct scan_plan *plan;
	uint64_t begin, end;
	struct posting_batch batch; /* it ends before the range if it is full */
	uint64_t bytes;
	bool is_cut; /* the batch ends where an index has lost a right */

	/* Private. */
	struct background_task task;
	enum err outcome;
};

/* Empty it, for a range that follows the batches that will be written first. */
void scanner_assign(struct scanner *, uint64_t begin, uint64_t end);

/* Without a thread, it does the work at once. */
void scanner_start(struct scanner *);

/*
 * Wait for the batch, or make it in the caller's transaction instead.
 * ERR_UNAVAILABLE: it was cancelled.  ERR_CORRUPT, ERR_NO_MEMORY, and the
 * errors of txn.h.
 */
enum err scanner_await(struct scanner *);
enum err scanner_run_in(struct txn *, struct scanner *);

#endif
