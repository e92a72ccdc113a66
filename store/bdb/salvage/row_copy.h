/*
 * row_copy - salvaged rows that a new store takes as they are.
 *
 * They are those of the counters, the indexes and the consumer groups, which
 * events do not tell.  store/bdb/tables/README.md says which headers have
 * the keys.
 */
#ifndef STORE_BDB_SALVAGE_ROW_COPY_H
#define STORE_BDB_SALVAGE_ROW_COPY_H

#include "store/bdb/tables/schema.h"
#include "store/bdb/txn.h"

enum row_kind {
	ROW_OWN_STATE, /* it holds whatever other rows are lost */
	ROW_DEPENDENT, /* it holds only with all the other rows of its table */
	ROW_LOCAL      /* it is about the old files, or their cluster */
};

enum row_kind row_copy_kind(enum table, struct slice key);

/* The errors of tbl_put(). */
enum err row_copy_put(
    struct txn *, enum table, struct slice key, struct slice value);

#endif
