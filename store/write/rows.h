/*
 * rows - the rows that an event has in the tables, written and removed.
 *
 * An event has its record in a segment, its position, and its id.  Its stream
 * has its record, and a row that leads from its id to its name.  The counters
 * say which position and which stream id come next.  The event stands in
 * indexes.  No other file writes any of these rows, so a new table that has
 * rows for events is to be kept up to date here.
 *
 * A transaction that writes calls rows_begin() first.  At its end it calls
 * rows_end(), which writes the counters.
 */
#ifndef STORE_WRITE_ROWS_H
#define STORE_WRITE_ROWS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/bdb/segments/segment_file.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/time_runs.h"
#include "store/write/target.h"

struct event;
struct id_row;
struct new_event;

struct indexing;

struct rows {
	struct txn *tx;
	struct counters next; /* as rows_end() will write them */
	uint64_t skipped;     /* positions, by this transaction; modulo 2^64 */
	bool is_preserving;   /* events stay below the counters' floor */
	bool is_upkeep;       /* it adds no event, and changes no group */
	/*
	 * The caller's, who calls indexing_confirm() after the commit.  NULL:
	 * the indexes are left behind if events are added.
	 */
	struct indexing *indexing;
	struct time_runs times;
	bool has_times;    /* they reach to the end, and are kept there */
	uint64_t due_loss; /* see backup_rows.h */
	struct position_range lost; /* for rows_end() to record, unless empty */
};

/*
 * Lock the counters; indexing is set before.  This must be the first lock of
 * the transaction, since all writers queue for it: see
 * store/bdb/tables/counters.h.  A transaction that wrote nothing may leave out
 * rows_end().
 *
 * This is the one place that refuses writes during a switch.  ERR_READ_ONLY:
 * the phase allows none but a migration's, upkeep, and those that rebuild one
 * node's copy (TXN_WRITE_LOCAL).  All else has been done then.
 */
enum err rows_begin(struct rows *, struct txn *);
enum err rows_end(struct rows *);

/*
 * Give a new stream its id, unless it has one.  rows_add() and rows_save() do
 * so too.
 */
void rows_assign_id(struct rows *, struct target *);

/*
 * Write the stream's record: to be called once, after all changes to its
 * events.
 */
enum err rows_save(struct rows *, struct target *);

/*
 * Give an event the next position and write it, as the stream's last one or
 * its tombstone.  An id that the stream knew leads to it from now on, unless
 * may_be_duplicate is set and the older event is still shown.  ERR_TAKEN: the
 * stream has that number.
 */
struct rows_event {
	struct new_event *event;
	int64_t number;
	int64_t created;       /* ticks */
	bool may_be_duplicate; /* an event that is shown keeps its id */
	bool is_apart;         /* a link that gets no entry in its category */
};
enum err rows_add(struct rows *, struct target *, const struct rows_event *);

/*
 * For a repair: make an event that is in $all a part of its stream, which lacks
 * its number.  Other numbers that the stream then lacks are gaps.  Neither the
 * counters nor the indexes change.
 */
enum err rows_relist(struct rows *, struct target *, const struct event *);

/*
 * Likewise: index the first event from the next position on, as if it were
 * being added.  ERR_NO_EVENT: there is none.
 */
enum err rows_reindex_next(struct rows *);

/*
 * Write what is left of an event that is erased, and take it out of the indexes
 * that it no longer belongs in; indexing is set.  If it only loses fields, the
 * caller records which: tbl_backup_add_fields().  ERR_NO_MEMORY, ERR_CORRUPT.
 */
enum err rows_replace(struct rows *, struct target *,
    const struct event *before, const struct event *after);

/*
 * Make this the next position.  No event may have it or a later one, and the
 * transaction must not end below where it began.
 */
void rows_seek(struct rows *, uint64_t position);

/* Record positions as lost, at most once, and go on BACKUP_JUMP beyond them. */
void rows_jump(struct rows *, struct position_range lost);

/* A stream's next position: see the floor in store/bdb/tables/counters.h. */
uint64_t rows_next_position(struct rows *, struct slice stream);

/*
 * Write the ids of n events that will be added next.  If the stream knows one
 * of them none is written, and ERR_TAKEN returned.
 */
enum err rows_claim_ids(
    struct rows *, struct target *, const struct new_event *, size_t n);

/* Count the id of the event that is added next as forgotten, for now. */
void rows_defer_id(struct target *, int64_t number);

/* Write the id of an event that exists, unless the stream knows it. */
enum err rows_restore_id(struct rows *, struct target *, const struct id_row *);

/* Have an empty stream begin with first, as if all before had been removed. */
void rows_begin_at(struct rows *, struct target *, int64_t first);

/*
 * The stream has events, and the next one will have this number, which is not
 * the one behind the last: the numbers between are a gap, see
 * store/bdb/tables/events.h.
 */
enum err rows_leave_gap(struct rows *, struct target *, int64_t next);

/*
 * Remove the stream's first event, whose record has so many bytes.  Its id
 * stays known.  ERR_CORRUPT: it is not there.
 */
enum err rows_remove_first(struct rows *, struct target *, size_t bytes);

/*
 * Remove any event but a tombstone.  If older ones stay, it leaves a gap.
 * ERR_TAKEN: the stream would end with that gap, so the event stays.
 */
enum err rows_remove(struct rows *, struct target *, const struct event *);

/*
 * Remove the gap that the stream begins with, all before it being removed.
 * ERR_NO_EVENT: it begins with none.
 */
enum err rows_remove_gap(struct rows *, struct target *);

/*
 * Take back the stream's last event or its tombstone, so that its number and id
 * are free again.  The caller sees to the indexes, and to an older event
 * with that id.  ERR_CORRUPT: it is neither.
 */
enum err rows_undo(struct rows *, struct target *, const struct event *);

/*
 * Forget at most *n ids of a stream that nobody writes to any more, but not its
 * tombstone's; *n gets how many.
 */
enum err rows_forget_ids(struct rows *, struct target *, size_t *n);

#endif
