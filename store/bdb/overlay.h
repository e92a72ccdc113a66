/*
 * overlay - rows that a transaction sees, but has not written to the tables.
 *
 * A pipelined transaction is aborted (see txn.h), so writing its rows and
 * undoing them would be wasted.  tbl.c keeps them here and looks keys up here
 * first.  Before it does anything else with a table, it flushes that table.
 */
#ifndef STORE_BDB_OVERLAY_H
#define STORE_BDB_OVERLAY_H

#include <stdbool.h>

#include "store/bdb/tables/schema.h"
#include "store/bdb/txn.h"

struct overlay *overlay_new(void);

/* Accepts NULL inside. */
void overlay_free(struct overlay **);

/*
 * Copy a row, which replaces any with that key.  False: the table was flushed,
 * or the overlay is full; flush the table, and write the row there.
 */
bool overlay_put(
    struct overlay *, enum table, struct slice key, struct slice value);

/* The value is borrowed from the overlay.  False: look in the table. */
bool overlay_get(
    struct overlay *, enum table, struct slice key, struct slice *value);

/*
 * Write one table's rows of the transaction's overlay, if it has one, and take
 * no more for that table.  The errors of tbl_put().
 */
enum err overlay_flush(struct txn *, enum table);

#endif
