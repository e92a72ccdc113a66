/*
 * block_walks - telling a reader of one offloaded block from a reader of all.
 *
 * The first is served best by its block alone, the second by whole chunks.  A
 * walk spans transactions, threads and segments, so it is known only by the
 * blocks that this process has read lately.  Any thread may call.
 */
#ifndef STORE_BDB_SEGMENTS_BLOCK_WALKS_H
#define STORE_BDB_SEGMENTS_BLOCK_WALKS_H

#include "store/bdb/segments/segment_file.h"

/* So many neighbours in a row make a walk. */
#define BLOCK_WALK_MIN_BLOCKS 8

enum block_walk { BLOCK_WALK_NONE, BLOCK_WALK_FORWARD, BLOCK_WALK_BACK };

/* Record that a block is being read, and say what it is a step of. */
enum block_walk block_walks_note(const struct segment_block *);

#endif
