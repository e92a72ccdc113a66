/*
 * purge - the last purge that was requested, and whether it may begin.
 *
 * It is a row of the table of indexes, so it reaches every node, and outlives
 * the master.  Older versions skip keys there that begin with NUL, but would
 * mistake an unknown row of the counters for damage.
 *
 *   key     NUL, 127
 *   value   requested 8 | ready 8
 */
#ifndef STORE_BDB_TABLES_PURGE_H
#define STORE_BDB_TABLES_PURGE_H

#include <stdint.h>

#include "store/bdb/txn.h"

/* A request is named by its time, in ticks; 0: there was none. */
struct purge_row {
	int64_t requested;
	int64_t ready; /* the last one whose rows have all been deleted */
};

/* A txn_body_f, whose arg is the row.  ERR_CORRUPT. */
enum err tbl_purge_get(struct txn *, void *row);
enum err tbl_purge_put(struct txn *, const struct purge_row *);

#endif
