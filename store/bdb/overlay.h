/*
 * overlay - rows that a transaction sees, but has not written to the tables.
 *
 * tbl.c keeps them here and looks keys up here first.  Before it does anything
 * else with a table, it flushes that table.  Three kinds of transaction have
 * one:
 *
 * A pipelined transaction is aborted (see txn.h), so writing its rows and
 * undoing them would be wasted.
 *
 * A commit *group* may change the same rows of streams and indexes again and
 * again.  It writes each of them once, in the order of their keys.
 *
 * A *bulk* transaction does so with many more rows, and with all cached tables.
 */
#ifndef STORE_BDB_OVERLAY_H
#define STORE_BDB_OVERLAY_H

#include <stdbool.h>

#include "store/bdb/tables/schema.h"
#include "store/bdb/txn.h"

/* For a pipelined transaction. */
struct overlay *overlay_new(void);

/*
 * For a commit group, unless it is pipelined.  A cursor then misses rows that
 * are put while it is open.
 */
void overlay_begin_group(struct txn *);

/*
 * Make this try of a write a bulk transaction, unless it is replicated.  A
 * cursor then misses rows that are put while it is open, and those of indexes
 * of another kind than it began with.
 */
void overlay_begin_bulk(struct txn *);

bool overlay_is_group(const struct txn *);
bool overlay_is_bulk(const struct txn *);

/* False: all rows of this table go straight to it. */
bool overlay_takes(const struct txn *, enum table);

/* Whether a bulk transaction must end soon, or it could run out of locks. */
bool overlay_is_full(const struct txn *);

/* Accepts NULL inside. */
void overlay_free(struct overlay **);

/*
 * Copy a row, which replaces any with that key.  False: the overlay does not
 * take it; flush the table, and write the row there.
 */
bool overlay_put(
    struct overlay *, enum table, struct slice key, struct slice value);

/* The value is borrowed until the next put.  False: look in the table. */
bool overlay_get(
    struct overlay *, enum table, struct slice key, struct slice *value);

/*
 * Write the rows of the transaction's overlay, if it has one, that a call on
 * the table at this key must find.  The errors of tbl_put().
 */
enum err overlay_flush(struct txn *, enum table, struct slice key);

/* Write all of them and free the overlay, before a commit. */
enum err overlay_flush_all(struct txn *);

#endif
