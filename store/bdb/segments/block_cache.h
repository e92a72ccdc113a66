/*
 * block_cache - the blocks that this process has packed or unpacked lately.
 *
 * A block is known by its contents, so none is ever out of date.  The cache
 * takes a 64th of the node's memory, between 4 and 256 MiB, as it fills.  Any
 * thread may call.
 *
 * A *walk* reads one block after the other, and would push all else out.  So
 * the blocks that are added for one are *transient*: they go once it has passed
 * them.
 */
#ifndef STORE_BDB_SEGMENTS_BLOCK_CACHE_H
#define STORE_BDB_SEGMENTS_BLOCK_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

#define BLOCK_CACHE_MAX_BLOCK_BYTES ((size_t)128 << 10)

struct block_key {
	uint64_t first, last; /* the positions that it covers */
	uint64_t digest;      /* of the block, or of its whole segment */
};

/* It stays until it is released. */
struct cached_block;

/* NULL: it is not there. */
struct cached_block *block_cache_find(const struct block_key *);

/*
 * The same for a block that may have come to a closed segment since it was
 * added with its own digest.  From now on it has the key.
 */
struct cached_block *block_cache_find_moved(
    const struct block_key *, uint64_t own_digest);

/*
 * Whether a reader should add a block that it has missed.  A full cache wants
 * only one that was missed twice in a short time: to replace a block costs half
 * as much as to unpack one, and scattered reads would gain nothing by it.
 */
bool block_cache_wants(const struct block_key *);

/*
 * Add a copy of the records.  Unless walk_end is 0, the block is transient, and
 * its walk has blocks up to that position.  NULL: the records are too long, or
 * memory has run out.
 */
struct cached_block *block_cache_add(
    const struct block_key *, struct slice records, uint64_t walk_end);

uint64_t block_cache_walk_end(const struct cached_block *);

/* A walk has left the block behind.  It must still be released. */
void block_cache_pass(struct cached_block *);

struct slice block_cache_records(const struct cached_block *);

/* The same without most of those that are below a position. */
struct slice block_cache_records_near(
    const struct cached_block *, uint64_t position);

/* Accepts NULL inside. */
void block_cache_release(struct cached_block **);

/* Drop all blocks; those in use go when they are released. */
void block_cache_clear(void);

#endif
