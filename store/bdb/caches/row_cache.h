/*
 * row_cache - the rows that this process wrote last, for its next writes.
 *
 * An append reads the rows that the previous append to its stream wrote, and
 * the library takes as long to find a row as to change it.  So writes look here
 * first.  Rows go to the tables all the same: nothing depends on the cache.
 *
 * The processes of a node count their changes of each table in shared memory.
 * A table's rows are dropped when its count shows a change that the cache has
 * not seen, and all rows when a transaction that stored some did not commit.
 *
 * Except where it says otherwise, the caller holds the write lock
 * (isolation.h).  Private to bdb.
 */
#ifndef STORE_BDB_CACHES_ROW_CACHE_H
#define STORE_BDB_CACHES_ROW_CACHE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/bdb/tables/schema.h"

/* An append takes about 400 bytes, so it holds the rows of the last 40,000. */
#define ROW_CACHE_BYTES ((size_t)16 << 20)

/* A row whose key and value are longer than this is not kept. */
#define ROW_CACHE_MAX_ROW_BYTES ((size_t)32 << 10)

struct row_cache;

/* Shared by the caches of all processes.  It may start with any counts. */
struct table_changes {
	_Atomic uint64_t counts[TABLES_MAX];
};

struct cached_row {
	enum table table;
	struct slice key, value;
	bool is_absent; /* from the table; the value is then empty */
};

/* The counts must outlive it.  Memory for rows is taken as they come. */
struct row_cache *row_cache_new(struct table_changes *);

/* Accepts NULL inside. */
void row_cache_free(struct row_cache **);

/*
 * To be called when a transaction has taken the write lock.  The result is for
 * row_cache_commit().
 */
uint64_t row_cache_begin(struct row_cache *);

/*
 * That transaction has committed, and so no longer has the lock.  If the next
 * one has begun meanwhile, the rows are already dropped.
 */
void row_cache_commit(struct row_cache *, uint64_t ticket);

/* Set the value, which is valid until the next call.  False: ask the table. */
bool row_cache_get(struct row_cache *, struct cached_row *);

/*
 * The same without the write lock: the value is copied to memory of that size.
 * It may be outdated, or never be committed.  False also if it does not fit.
 */
bool row_cache_peek(
    struct row_cache *, struct cached_row *, void *memory, size_t size);

/* The table lacks this row.  Each write asks for some that are rarely there. */
void row_cache_note_absent(struct row_cache *, enum table, struct slice key);

/* Every change of a cached table is reported by one of these two. */
void row_cache_put(struct row_cache *, const struct cached_row *);
void row_cache_invalidate(struct row_cache *, enum table);

#endif
