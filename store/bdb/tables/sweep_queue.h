/*
 * sweep_queue - the indexes that may have lost their last event, in rows of the
 * table of indexes:
 *
 *   key     NUL | 122 | the index's concealed key
 *   value   the table's revision v (retired.h) when it was queued
 *
 * Queueing pays only while few events are removed.  After that, a scan of the
 * whole table finds those indexes (store/maintenance/index_trim.h):
 *
 *   key     NUL | 121
 *   value   the count of removed events (counters.h) at which the scan is due v
 *
 * Errors are those of any call on a table, ERR_CORRUPT, and ERR_UNAVAILABLE if
 * the table is not there.
 */
#ifndef STORE_BDB_TABLES_SWEEP_QUEUE_H
#define STORE_BDB_TABLES_SWEEP_QUEUE_H

#include <stdint.h>

#include "store/bdb/tables/indexes.h"

/* The limit of a store that has never been scanned. */
#define SWEEP_QUEUE_FIRST_LIMIT 4096

struct queued_index {
	struct index_key key;
	uint64_t revision;
};

/* It does nothing for a key that is not concealed. */
enum err tbl_sweep_queue_add(struct txn *, const struct index_key *);

/* Go to the next; from an empty key to the first.  ERR_NO_EVENT: no more. */
enum err tbl_sweep_queue_next(struct txn *, struct queued_index *);

/* It stays if an erasure has queued it again since it was read. */
enum err tbl_sweep_queue_remove(struct txn *, const struct queued_index *);

enum err tbl_sweep_queue_get_limit(struct txn *, uint64_t *removed);
enum err tbl_sweep_queue_put_limit(struct txn *, uint64_t removed);

#endif
