/*
 * events - every event, by stream and number.
 *
 * This is no table of its own: positions.h says where an event is, and
 * store/bdb/segments/event_log.h has it.  A write set has two rows for it:
 *
 *   WRITE_SET_EVENTS   stream id v | number v  ->  the event's record
 *   WRITE_SET_ALL      position v              ->  stream id v | number v
 *
 * A stream may lack numbers between its events, if it was brought from
 * elsewhere or they expired out of order.  To all that reads events, nothing
 * stands there. In a write set such a gap is the row of its last number, with
 * its first number v in place of a record.
 *
 * Besides what each says, all calls have the errors of any call on a table,
 * ERR_NO_MEMORY, and ERR_CORRUPT, for which the log names the file.
 */
#ifndef STORE_BDB_TABLES_EVENTS_H
#define STORE_BDB_TABLES_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/all.h"
#include "store/bdb/txn.h"
#include "store/events/block.h"
#include "store/events/page.h"

/*
 * Add an event at the end of $all.  ERR_TAKEN: its stream has this number
 * already, or its position is not above all others; the second may show only at
 * the commit.
 */
enum err tbl_events_insert(struct txn *, const struct block_record *);

/* The same for one that is in $all already, unknown to its stream. */
enum err tbl_events_relist(struct txn *, const struct all_row *);

/*
 * Write an event in place of the one that has its number and its position.
 * ERR_NO_EVENT: there is none.
 */
enum err tbl_events_replace(struct txn *, const struct block_record *);

/* Delete an event, or a gap by its last number.  ERR_NO_EVENT: no such one. */
enum err tbl_events_delete(struct txn *, uint64_t stream_id, int64_t number);

/*
 * Read the event whose number is set into the page's memory, but add no entry
 * to the page.  ERR_NO_EVENT, ERR_TOO_LARGE.
 */
enum err tbl_events_get(
    struct txn *, struct page *, uint64_t stream_id, struct event *);

/* The same, and faster if the event has the row's position, as it may not. */
enum err tbl_events_get_at(
    struct txn *, struct page *, const struct all_row *, struct event *);

/* The same for a record that event_log.h has just returned. */
enum err tbl_events_copy(
    struct txn *, struct page *, const struct block_record *, struct event *);

/* Only the position of an event, which unpacks no block.  ERR_NO_EVENT. */
enum err tbl_events_position(
    struct txn *, uint64_t stream_id, int64_t number, uint64_t *position);

/* Only its time, in ticks. */
enum err tbl_events_created(
    struct txn *, uint64_t stream_id, int64_t number, int64_t *created);

/*
 * ERR_NO_EVENT: it is missing, or was created before oldest.  Unless that is
 * positive, no block is read.
 */
enum err tbl_events_check_age(
    struct txn *, uint64_t stream_id, int64_t number, int64_t oldest);

/* Only its flags. */
enum err tbl_events_flags(
    struct txn *, uint64_t stream_id, int64_t number, unsigned int *flags);

/*
 * Add the events of a range to the page, in ascending order; numbers that
 * are not there are left out.  The entries' streams are not filled in.
 * ERR_TOO_LARGE: the page is full.
 */
struct events_range {
	uint64_t stream_id;
	int64_t from, to; /* both included; from <= to */
};
enum err tbl_events_read(
    struct txn *, struct page *, const struct events_range *);

/*
 * List at most *n events from a row's stream and number on, by stream and then
 * by number; *n gets how many, and must not be 0.  That unpacks no block.
 */
enum err tbl_events_list(
    struct txn *, struct all_row from, struct all_row *rows, size_t *n);

/*
 * As tbl_events_position(), but a number in a gap moves to the event behind it.
 * ERR_NO_EVENT: it was removed from the start of its stream, or is lost.
 */
enum err tbl_events_locate(
    struct txn *, uint64_t stream_id, int64_t *number, uint64_t *position);

/*
 * The first number of a range, which may be empty, whose event has this
 * position or a later one; else the one behind the range.  A gap counts as the
 * event behind it.  That unpacks no block.
 */
enum err tbl_events_find_position(
    struct txn *, struct events_range, uint64_t position, int64_t *number);

/* Numbers that no event has, both included; an event has the one behind. */
struct events_gap {
	int64_t from, to;
};
enum err tbl_events_insert_gap(
    struct txn *, uint64_t stream_id, const struct events_gap *);

/* The key of a gap's row in the table of positions, written to raw. */
#define EVENTS_GAP_KEY_SIZE (1 + EVENT_KEY_MOST)
struct slice tbl_events_gap_key(
    unsigned char raw[EVENTS_GAP_KEY_SIZE], uint64_t stream_id, int64_t last);

/*
 * Find the gap that a number stands in.  ERR_NO_EVENT: it stands in none, and
 * an event that is missing there is lost.
 */
enum err tbl_events_find_gap(
    struct txn *, uint64_t stream_id, int64_t number, struct events_gap *);

/*
 * The first gap, of this stream or a later one, that ends at this number or
 * later; *stream_id becomes its stream.  ERR_NO_EVENT: there is none.
 */
enum err tbl_events_next_gap(
    struct txn *, uint64_t *stream_id, int64_t number, struct events_gap *);

#endif
