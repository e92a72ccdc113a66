/*
 * backfill - how far a table that a later version added has been filled.
 *
 * This backfill position is a row of the table itself, so the two always agree.
 * That holds even if an older version, which knows neither, has copied,
 * restored or replicated the store.
 *
 *   key     NUL, which no other row of such a table has
 *   value   position v, see varint.h: events below it are in the table
 */
#ifndef STORE_BDB_TABLES_BACKFILL_H
#define STORE_BDB_TABLES_BACKFILL_H

#include <stdint.h>

#include "store/bdb/txn.h"

/*
 * Read the position; 0: the table has none yet.  ERR_UNAVAILABLE: the table is
 * not there.  ERR_CORRUPT.
 */
enum err tbl_backfill_get(struct txn *, enum table, uint64_t *position);
enum err tbl_backfill_put(struct txn *, enum table, uint64_t position);

#endif
