/*
 * segment_loader - the events of one large transaction, written straight to a
 * closed segment.
 *
 * They pass through neither the open segment nor the transaction log.  One
 * thread packs their blocks and another writes them, while the transaction goes
 * on.  The file is on the disk before the transaction names it, so a crash
 * leaves at most a pending file (store/maintenance/stray_segments.h).
 *
 * Segments leave no gap, so the new one begins with what the open segment has.
 * Errors are those of event_log.h and of a segment_writer; after one, only
 * segment_loader_free() may be called.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_LOADER_H
#define STORE_BDB_SEGMENTS_SEGMENT_LOADER_H

#include "store/bdb/txn.h"

struct block_record;
struct segment_loader;
struct stored_block;

/*
 * It is set to NULL if the data folder cannot be locked at all: use the open
 * segment then.  ERR_BUSY: segment_loader_exclude() is running; abort the
 * transaction, and try again later.
 */
enum err segment_loader_new(struct segment_loader **, struct txn *);

/* ERR_TAKEN: its position is not above all that the log has had. */
enum err segment_loader_add(
    struct segment_loader *, const struct block_record *);

/* The position after the last event that was added; 0 if none.  Accepts NULL.
 */
uint64_t segment_loader_end(const struct segment_loader *);

/*
 * As block_reader_find(), for the events that were added.  ERR_NO_EVENT: ask
 * that function.  Accepts NULL.
 */
enum err segment_loader_find(
    struct segment_loader *, uint64_t position, struct stored_block *);

/* Complete the file and name it, as the last step before the commit. */
enum err segment_loader_finish(struct segment_loader *);

/* After the transaction has ended.  Accepts NULL inside. */
void segment_loader_free(struct segment_loader **);

/*
 * Call a function while no process has a loader, whose file it would take for
 * a leftover.  ERR_TAKEN: one has.  ERR_IO.  Else what the function returns.
 */
enum err segment_loader_exclude(struct env *, enum err (*run)(struct env *));

#endif
