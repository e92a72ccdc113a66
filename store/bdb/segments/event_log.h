/*
 * event_log - all events in the order of their positions, whichever segment
 * has them, and without those that were removed.
 *
 * A read sees uncommitted events too (isolation.h), and must stop at the end
 * that its snapshot has.  A record that is returned is borrowed until the
 * transaction next reads an event, by this module or another.
 *
 * All calls have the errors of any call on a table, ERR_NO_MEMORY, and
 * ERR_CORRUPT or ERR_IO if a block cannot be read; the log then says where.
 */
#ifndef STORE_BDB_SEGMENTS_EVENT_LOG_H
#define STORE_BDB_SEGMENTS_EVENT_LOG_H

#include <stdint.h>

#include "store/bdb/txn.h"
#include "store/events/block.h"

/* The event at a position.  ERR_NO_EVENT: it has none. */
enum err event_log_get(struct txn *, uint64_t position, struct block_record *);

/* The same, but ERR_NO_EVENT also if it is only in the bucket. */
enum err event_log_get_local(
    struct txn *, uint64_t position, struct block_record *);

/*
 * After a read of this position has failed with tx->lacks_chunk: what is known
 * of its event without the bucket.  The try still counts as failed.
 */
struct offloaded_event {
	int64_t min_time, max_time; /* in ticks; both included */
	bool may_be_erased;
};
enum err event_log_describe_offloaded(
    struct txn *, uint64_t position, struct offloaded_event *);

/*
 * Likewise.  False only if the event of this stream is certainly no link, and
 * no projection's.
 */
bool event_log_may_be_derived(
    struct txn *, uint64_t position, uint64_t stream_id);

/* Go on without the block for which the last read has failed. */
void event_log_do_without(struct txn *);

/*
 * For a try that has failed with tx->lacks_chunk: the next one will read this
 * position too, so have its block fetched with the first.  False: no more.
 */
bool event_log_fetch_also(struct txn *, uint64_t position);

/* The first event from a position on.  ERR_NO_EVENT: there is none. */
enum err event_log_next(struct txn *, uint64_t from, struct block_record *);

/* The last event below a position.  ERR_NO_EVENT: there is none. */
enum err event_log_previous(struct txn *, uint64_t end, struct block_record *);

/*
 * A write has added its last event, and has other rows to write.  Pack the
 * events meanwhile, and keep them in the cache for this process's readers.  The
 * errors of event_log_flush().
 */
enum err event_log_begin_flush(struct txn *);

/* The rest is for those who keep the other tables in step. */

/*
 * Add a copy of an event at the end.  It is written with those that follow it,
 * at the latest by event_log_flush().  Either may return ERR_TAKEN: the
 * position is not above all others.  It need not be if the transaction has just
 * removed all events that were left.
 */
enum err event_log_append(struct txn *, const struct block_record *);
enum err event_log_flush(struct txn *);

/*
 * Add a struct packed_block to a buf for each block that the last flush has
 * packed.  They are borrowed until the next append, which forgets them.
 */
void event_log_list_flushed(const struct txn *, struct buf *);

/*
 * Hide the event at a position, or, unless it is NULL, show this instead.  The
 * table of segments has that at the latest after event_log_flush().
 */
enum err event_log_remove(
    struct txn *, uint64_t position, const struct block_record *replacement);

/* At the end of each try. */
void event_log_forget(struct txn *);

/*
 * Have the events of this try go to a closed segment of their own, if that is
 * possible: see segment_loader.h.  None may have been appended yet, and the
 * transaction is not replicated.  ERR_BUSY as segment_loader_new().
 */
enum err event_log_begin_segment(struct txn *);

/* The last step before any commit.  Also the errors of a segment_writer. */
enum err event_log_finish_segment(struct txn *);

#endif
