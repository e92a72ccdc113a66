/*
 * block_cache - the blocks that this process has unpacked lately.
 *
 * A block is known by its contents, so none is ever out of date.  The cache
 * takes a 64th of the node's memory, between 4 and 256 MiB, as it fills.  Any
 * thread may call.
 */
#ifndef STORE_BDB_SEGMENTS_BLOCK_CACHE_H
#define STORE_BDB_SEGMENTS_BLOCK_CACHE_H

#include <stdint.h>

#include "lib/buf.h"
#include "lib/slice.h"

struct block_key {
	uint64_t first, last; /* the positions that it covers */
	uint64_t digest;      /* of the block, or of its whole segment */
};

/* It stays until it is released. */
struct cached_block;

/* NULL: it is not there. */
struct cached_block *block_cache_find(const struct block_key *);

/* Add a copy of the records.  NULL: they are too long, or memory has run out.
 */
struct cached_block *block_cache_add(
    const struct block_key *, const struct buf *records);

struct slice block_cache_records(const struct cached_block *);

/* The same without most of those that are below a position. */
struct slice block_cache_records_near(
    const struct cached_block *, uint64_t position);

/* Accepts NULL inside. */
void block_cache_release(struct cached_block **);

/* Drop all blocks; those in use go when they are released. */
void block_cache_clear(void);

#endif
