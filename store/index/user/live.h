/*
 * live - the compiled indexes that are complete, and that appends keep so.
 *
 * As with the other indexes, no append fails for their sake: they fall behind
 * instead, and store/maintenance/user_indexes/backfill.h catches up.
 */
#ifndef STORE_INDEX_USER_LIVE_H
#define STORE_INDEX_USER_LIVE_H

#include "store/index/user/postings.h"
#include "store/index/user/registry.h"

/* It starts as all zero, and can be used by one transaction after the other. */
struct live_indexes {
	struct buf postings; /* of the last event */

	/* Private. */
	struct user_indexes *defined; /* NULL: they must be read again */
	bool is_outdated;
	struct index_progress progress;
	const struct user_index *by_slot[INDEX_PROGRESS_SLOTS]; /* or NULL */
	size_t n;                                               /* not NULL */
};

/* Also call it if somebody else has appended since the last transaction. */
void live_indexes_reset(struct live_indexes *);

/* Find those that have reached a position.  The errors of txn.h. */
enum err live_indexes_begin(
    struct live_indexes *, struct txn *, uint64_t position);

/* Replace the postings by those of an event. */
void live_indexes_evaluate(
    struct live_indexes *, const struct indexing_event *);

/* The postings up to this position have been written.  The errors of txn.h. */
enum err live_indexes_end(
    struct live_indexes *, struct txn *, uint64_t position);

#endif
