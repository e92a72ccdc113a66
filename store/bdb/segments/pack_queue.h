/*
 * pack_queue - blocks on their way to a segment_writer, packed on two
 * processors.
 *
 * Packing is most of the work of a rewrite.  One batch of blocks is packed in
 * the background while the caller writes the previous one and fills the next.
 * The caller then packs what is left of it.  Blocks keep their order.
 *
 * Errors are ERR_NO_MEMORY and those of segment_writer_add(), and may be about
 * an earlier block.  After one, only pack_queue_free() may be called.
 */
#ifndef STORE_BDB_SEGMENTS_PACK_QUEUE_H
#define STORE_BDB_SEGMENTS_PACK_QUEUE_H

#include "store/bdb/segments/segment_file.h"

#define PACK_QUEUE_BATCH_BLOCKS 64

struct pack_queue;

/* The writer is borrowed, and only ever called on the caller's thread. */
struct pack_queue *pack_queue_new(struct segment_writer *);

/* Add a copy of a block.  If packed is empty, the queue packs the records. */
enum err pack_queue_add(
    struct pack_queue *, struct slice records, struct slice packed);

/* Give the writer all blocks that are still queued. */
enum err pack_queue_flush(struct pack_queue *);

/* The packed bytes that the writer has been given so far. */
uint64_t pack_queue_written(const struct pack_queue *);

/* Drops what is still queued.  Accepts NULL inside. */
void pack_queue_free(struct pack_queue **);

#endif
