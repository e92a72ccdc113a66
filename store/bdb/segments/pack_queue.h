/*
 * pack_queue - blocks on their way to a segment_writer, packed and written on
 * other processors.
 *
 * That is three quarters of the work of a rewrite.  Each batch of blocks gets a
 * thread, which packs them, and writes them when its turn has come.  So blocks
 * keep their order.  The caller fills the next batch meanwhile.
 *
 * Errors are ERR_NO_MEMORY and those of segment_writer_add(), and may be about
 * an earlier block.  After one, only pack_queue_free() may be called.
 */
#ifndef STORE_BDB_SEGMENTS_PACK_QUEUE_H
#define STORE_BDB_SEGMENTS_PACK_QUEUE_H

#include "store/bdb/segments/segment_file.h"

#define PACK_QUEUE_BATCH_BYTES ((size_t)1 << 20) /* of records */

struct pack_queue;

/* The writer is borrowed.  Others may use it after a flush. */
struct pack_queue *pack_queue_new(struct segment_writer *);

/* Add a copy of a block.  If packed is empty, the queue packs the records. */
enum err pack_queue_add(
    struct pack_queue *, struct slice records, struct slice packed);

/* Give the writer all blocks that are still queued. */
enum err pack_queue_flush(struct pack_queue *);

/* The packed bytes that the writer has been given; exact after a flush. */
uint64_t pack_queue_written(const struct pack_queue *);

/* What is still queued may be dropped.  Accepts NULL inside. */
void pack_queue_free(struct pack_queue **);

#endif
