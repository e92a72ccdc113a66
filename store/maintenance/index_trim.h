/*
 * index_trim - dropping the blocks of indexes whose events are all scavenged.
 *
 * Their numbers become gaps (store/bdb/tables/indexes.h).  What stays: blocks
 * with a notice, the last two of each index, and the lists of streams.  An
 * index that may have no event left is queued for erasure/index_sweep.h.
 *
 * It scans the streams and the indexes, with a byte of memory for each stream.
 * So in a large store it waits until enough has been removed to pay for that.
 *
 * Only the master can trim, in the thread that scavenges.  It may be broken off
 * after any transaction.
 */
#ifndef STORE_MAINTENANCE_INDEX_TRIM_H
#define STORE_MAINTENANCE_INDEX_TRIM_H

#include <stdbool.h>

#include "lib/err.h"

struct env;

/*
 * Scan, if that is due.  Without drops, indexes are only queued: a reader of
 * release 0.4 could skip events when a block goes.
 *
 * proceed is called between transactions.
 * ERR_UNAVAILABLE: it returned false.  ERR_CORRUPT: a row is damaged.
 * ERR_NO_MEMORY, and the errors of pace_write().
 */
enum err index_trim_run(
    struct env *, bool drops, bool (*proceed)(void *), void *arg);

#endif
