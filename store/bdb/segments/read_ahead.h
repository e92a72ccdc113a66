/*
 * read_ahead - unpacking the blocks that a walk through a closed segment will
 * come to, in the background.
 *
 * That takes as long as all else that a long read does.  The blocks go to the
 * cache as transient ones.  One that cannot be read is left to the reader, who
 * reports it.  Any thread may call; one batch of blocks is under way at a time.
 */
#ifndef STORE_BDB_SEGMENTS_READ_AHEAD_H
#define STORE_BDB_SEGMENTS_READ_AHEAD_H

#include <stdbool.h>
#include <stdint.h>

#define READ_AHEAD_BLOCKS 40 /* in a batch */

struct open_file;

/* Begin a batch at a position, with the blocks that the cache lacks. */
void read_ahead_start(struct open_file *, uint64_t position);

/*
 * Help with the batch that is under way, and wait for its end.  False: it lacks
 * this position.
 */
bool read_ahead_await(uint64_t position);

#endif
