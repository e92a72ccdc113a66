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

/*
 * Add records of store/events/block.h, in the order of their positions.
 * ERR_TAKEN: the first is not above all that the log has had.
 */
enum err block_writer_append(struct txn *, struct slice records);

/* Pack the tail, however short it is. */
enum err block_writer_seal(struct txn *);

/*
 * Empty the log, so that it starts again at position 0.  A move does so with
 * the few events that a new store has.  None of them may be left to read.
 */
enum err block_writer_truncate(struct txn *);

/* A number that changes with that.  A segment from before must not be used. */
uint64_t block_writer_truncations(struct env *);

#endif
