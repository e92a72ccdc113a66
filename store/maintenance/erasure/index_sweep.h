/*
 * index_sweep - retire the indexes whose events are all erased or scavenged.
 *
 * The key of a tag's or a correlation id's index holds that value, so it must
 * go with the last event that had it.  The count of its numbers stays, under a
 * digest (store/bdb/tables/indexes.h).  A rule that has been replaced is
 * treated like any other, so it still has its numbers if it is set again.
 *
 * Only the master can sweep.  Its transactions are small, and it pauses between
 * them while others append.  A sweep may be broken off after any of them.
 */
#ifndef STORE_MAINTENANCE_ERASURE_INDEX_SWEEP_H
#define STORE_MAINTENANCE_ERASURE_INDEX_SWEEP_H

#include <stdbool.h>

#include "lib/err.h"

struct env;

/*
 * Inspect the indexes that are queued (store/bdb/tables/sweep_queue.h),
 * after index_trim_run().  proceed is called between transactions.
 * ERR_UNAVAILABLE: it returned false.  ERR_CORRUPT: a row of the indexes is
 * damaged.  ERR_DISK_FULL, and the errors of txn_run_once().
 */
enum err index_sweep_run(struct env *, bool (*proceed)(void *), void *arg);

#endif
