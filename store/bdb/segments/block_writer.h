/*
 * block_writer - adding events to the open segment.
 *
 * They join its tail until they fill a block, and the transaction that fills it
 * packs it.  A busy store packs whole blocks at once, and has hardly any tail.
 * The caller has the write lock.  Errors are those of event_log.h.
 */
#ifndef STORE_BDB_SEGMENTS_BLOCK_WRITER_H
#define STORE_BDB_SEGMENTS_BLOCK_WRITER_H

#include "store/bdb/txn.h"
#include "store/events/block.h"

struct block_writer;
struct segment;

/*
 * Begin to add records of store/events/block.h, in the order of their
 * positions.  Their blocks are packed in the background, and with is_cached
 * also put in the cache.  The records and the open segment must stay as they
 * are until the writer is freed, which is needed after an error too.
 * ERR_TAKEN: the first is not above all that the log has had.
 */
enum err block_writer_begin(
    struct block_writer **, struct txn *, struct slice records, bool is_cached);

/* Pack what is left, and write the rows. */
enum err block_writer_finish(struct block_writer *);

/* After that, add a struct packed_block to a buf for each block it packed. */
void block_writer_list(const struct block_writer *, struct buf *);

/* Accepts NULL inside. */
void block_writer_free(struct block_writer **);

/* Pack the tail, however short it is. */
enum err block_writer_seal(struct txn *);

/*
 * Empty the log, so that it starts again at position 0.  A move does so with
 * the few events that a new store has.  None of them may be left to read, and
 * their removals are flushed (event_log.h).
 */
enum err block_writer_truncate(struct txn *);

/* Put a closed segment in place of the open one, all of whose events it has. */
enum err block_writer_replace(struct txn *, const struct segment *);

/* Both change this number.  A segment planned before must not be used. */
uint64_t block_writer_truncations(struct env *);

#endif
