/*
 * batch - writing the postings of a range of $all, for indexes that are behind.
 *
 * They are sorted, so each row is written once, and they take several short
 * transactions.  Only the last one advances the indexes.  Readers ignore
 * entries beyond that position, and a batch that is repeated adds none twice.
 */
#ifndef STORE_MAINTENANCE_USER_INDEXES_BATCH_H
#define STORE_MAINTENANCE_USER_INDEXES_BATCH_H

#include "store/index/user/postings.h"
#include "store/index/user/registry.h"

struct posting_batch {
	struct index_progress from; /* its indexes, and how far each was */
	uint64_t end;
	struct buf postings; /* sorted */
	size_t written;    /* the caller sets it to reached after each commit */
	size_t reached;    /* out */
	int64_t locked_ms; /* out: how long that took */
};

/*
 * A txn_body_f that writes the next part.  ERR_CONFLICT: an index has been
 * deleted or stopped, or is not where it was.  ERR_BEHIND: the rows of deleted
 * indexes must go first, or the table must be made.  ERR_CORRUPT, and the
 * errors of txn.h.
 */
enum err posting_batch_write(struct txn *, void *batch);

#endif
