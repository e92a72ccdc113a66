/*
 * tbl - one call on one table, with the error translated and faults injected.
 *
 * Only the modules that know a table's rows use it.
 */
#ifndef STORE_BDB_TABLES_TBL_H
#define STORE_BDB_TABLES_TBL_H

#include <db.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/varint.h"
#include "store/bdb/env.h"
#include "store/bdb/txn.h"

/*
 * Read the value of a key into the caller's memory.  ERR_NO_EVENT: there is no
 * such key.  ERR_CORRUPT: the value has more than size bytes.
 */
struct tbl_value {
	void *value;
	size_t size;
	size_t n;        /* out: the value's length */
	bool for_update; /* lock the row for a later tbl_put() */
	bool is_head;    /* only the first size bytes are wanted */
};
enum err tbl_get(
    struct txn *, enum table, struct slice key, struct tbl_value *);

/* The same for a value of any length.  ERR_TOO_LARGE: n is what it needs. */
enum err tbl_get_any(
    struct txn *, enum table, struct slice key, struct tbl_value *);

/* Write a row; replaces one with the same key. */
enum err tbl_put(
    struct txn *, enum table, struct slice key, struct slice value);

/* Write a row whose key must be new.  ERR_TAKEN: it is not. */
enum err tbl_insert(
    struct txn *, enum table, struct slice key, struct slice value);

/* Delete a row.  ERR_NO_EVENT: there was none. */
enum err tbl_delete(struct txn *, enum table, struct slice key);

/* A place in a table, and the row found there. */
#define TBL_KEY_MOST 1024 /* bytes; no table has a longer one */
struct tbl_cursor {
	struct txn *tx;
	enum table table;
	DBC *dbc;
	DBT key, value; /* the caller sets the value's memory, by tbl_dbt() */
	void *bulk;     /* the next row of many */
	unsigned char raw[TBL_KEY_MOST];
};

/*
 * Open a cursor that is to read from a key on.  In a read, it finds the rows of
 * the moment, also in a table with versions: scan.h has the snapshot's.  Close
 * it before any other call of that read.  Each has its own locker, so it can
 * queue behind a writer that waits for the cursor, and the library does not see
 * that deadlock.
 */
enum err tbl_cursor_open(
    struct tbl_cursor *, struct txn *, enum table, struct slice from);

/* The same, and read the first row, or the last one below the key. */
enum err tbl_cursor_begin(
    struct tbl_cursor *, struct txn *, enum table, struct slice from);
enum err tbl_cursor_begin_below(
    struct tbl_cursor *, struct txn *, enum table, struct slice end);

/*
 * Move the cursor and read; flags are those of DBcursor->get.  ERR_NO_EVENT:
 * there is no such row.  ERR_CORRUPT: it does not fit.
 */
enum err tbl_cursor_get(struct tbl_cursor *, uint32_t flags);

/* The same for any length.  ERR_TOO_LARGE: value.size is what it needs. */
enum err tbl_cursor_get_any(struct tbl_cursor *, uint32_t flags);

/*
 * Read the first row from the cursor's key on, with its value in place of what
 * the buf has.  ERR_CORRUPT: it has more than max bytes.  ERR_NO_MEMORY.
 */
enum err tbl_cursor_seek_into(struct tbl_cursor *, struct buf *, size_t max);

/* After a read with DB_MULTIPLE_KEY: take the next row.  False: no more. */
bool tbl_cursor_take(
    struct tbl_cursor *, struct slice *key, struct slice *value);

/* Delete what the cursor stands on, in a table without versions. */
enum err tbl_cursor_delete(struct tbl_cursor *);

/*
 * To be called before the transaction ends, also if the cursor did not open.
 * tbl_cursor_end() is for a walk that ended with e: returns that, or ERR_OK if
 * there were no more rows.
 */
void tbl_cursor_close(struct tbl_cursor *);
enum err tbl_cursor_end(struct tbl_cursor *, enum err e);

/* How many rows a table has from a key on; as a cursor finds them. */
enum err tbl_count(struct txn *, enum table, struct slice from, uint64_t *n);

static inline struct slice
tbl_cursor_key(const struct tbl_cursor *c)
{
	return slice(c->raw, c->key.size);
}

static inline struct slice
tbl_cursor_value(const struct tbl_cursor *c)
{
	return slice(c->value.data, c->value.size);
}

/* A number as a key or value, written to raw. */
static inline struct slice
tbl_number(unsigned char raw[VARINT_MOST], uint64_t n)
{
	return slice(raw, (size_t)(varint_put(raw, n) - raw));
}

/* Read such a key or value back.  ERR_CORRUPT: it is none. */
static inline enum err
tbl_number_read(struct slice raw, uint64_t *n)
{
	return varint_take(&raw, n) && raw.n == 0 ? ERR_OK : ERR_CORRUPT;
}

/*
 * A DBT over the caller's n bytes.  The library takes no const, and does not
 * write to what it is given as a key or as a value to put.
 */
static inline DBT
tbl_dbt(const void *p, size_t n)
{
	DBT t = {.data = (void *)(uintptr_t)p,
	    .size = (uint32_t)n,
	    .ulen = (uint32_t)n,
	    .flags = DB_DBT_USERMEM};

	return t;
}

#endif
