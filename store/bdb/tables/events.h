/*
 * events - every event, by stream and number.
 *
 *   key     stream id v | number v, see store/events/event_record.h
 *   value   the record of store/events/event_record.h
 *
 * A stream's events lie together, so a page of a feed is one bulk read.
 *
 * A stream that was brought from elsewhere may lack numbers between its events.
 * Such a gap has a row, too, which is shorter than any record:
 *
 *   key     stream id v | the gap's last number v
 *   value   its first number v
 *
 * To all that reads events, nothing stands there.
 */
#ifndef STORE_BDB_TABLES_EVENTS_H
#define STORE_BDB_TABLES_EVENTS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/env_tables.h"
#include "store/bdb/txn.h"
#include "store/events/page.h"

struct events_range {
	uint64_t stream_id;
	int64_t from, to;  /* both included; from <= to */
	size_t mean_bytes; /* of a record, to size the buffer; 0: unknown */
};

/* Write an event.  ERR_TAKEN: the stream has this number already. */
enum err tbl_events_insert(
    struct txn *, uint64_t stream_id, int64_t number, const struct new_event *);

/* Write an event in place of the one that has this number. */
enum err tbl_events_replace(
    struct txn *, uint64_t stream_id, int64_t number, const struct new_event *);

/*
 * Read the event whose number is set into the page's memory, but add no entry
 * to the page.  ERR_NO_EVENT, ERR_TOO_LARGE.
 */
enum err tbl_events_get(
    struct txn *, struct page *, uint64_t stream_id, struct event *);

/* Delete an event, or a gap by its last number.  ERR_NO_EVENT: no such one. */
enum err tbl_events_delete(struct txn *, uint64_t stream_id, int64_t number);

/* Numbers that no event has, both included; an event has the one behind. */
struct events_gap {
	int64_t from, to;
};
enum err tbl_events_insert_gap(
    struct txn *, uint64_t stream_id, const struct events_gap *);

/*
 * Find the gap that a number stands in.  ERR_NO_EVENT: it stands in none, and
 * an event that is missing there is lost.
 */
enum err tbl_events_find_gap(
    struct txn *, uint64_t stream_id, int64_t number, struct events_gap *);

/*
 * Move the events of a range together, so that they fill their pages; *pages
 * gets how many pages became empty.  The library does it in transactions of its
 * own.  ERR_DEADLOCK: others were in the way.
 */
enum err tbl_events_join(
    struct env *, const struct events_range *, uint32_t *pages);

/* Read only the position of an event.  ERR_NO_EVENT, ERR_CORRUPT. */
enum err tbl_events_position(
    struct txn *, uint64_t stream_id, int64_t number, uint64_t *position);

/* The same with its time, in ticks. */
enum err tbl_events_created(
    struct txn *, uint64_t stream_id, int64_t number, int64_t *created);

/* The same with its flags. */
enum err tbl_events_flags(
    struct txn *, uint64_t stream_id, int64_t number, unsigned int *flags);

/*
 * Add the events of a range to the page, in ascending order; numbers that
 * are not there are left out.  The entries' streams are not filled in.
 * ERR_TOO_LARGE: the page is full.  ERR_CORRUPT.
 */
enum err tbl_events_read(
    struct txn *, struct page *, const struct events_range *);

/*
 * Read the records of a stream that stand beside one, from that one on: about a
 * page of the table, for one descent.  Their numbers follow each other.  There
 * are none if the first is missing or too large.
 */
#define EVENTS_RUN_MOST  64
#define EVENTS_RUN_BYTES (ENV_PAGE_BYTES + 1024)
struct events_run {
	int64_t first; /* set by the caller */
	size_t n;
	struct {
		uint16_t at, n; /* in memory */
	} records[EVENTS_RUN_MOST];
	uint32_t memory[EVENTS_RUN_BYTES / sizeof(uint32_t)];
};
enum err tbl_events_read_run(
    struct txn *, uint64_t stream_id, struct events_run *);
struct slice tbl_events_run_record(const struct events_run *, size_t i);

/*
 * Call a function for each event and gap of all streams, in the order of keys,
 * from the one behind stream_id and number on.  The record is borrowed.  If the
 * function returns an error, the walk ends and returns it.  ERR_NO_MEMORY,
 * ERR_CORRUPT.
 */
struct events_row {
	uint64_t stream_id;
	int64_t number;
	struct slice record;
};
/* Whether the row is a gap's, which is then filled in. */
bool tbl_events_is_gap(const struct events_row *, struct events_gap *);
typedef enum err tbl_events_each_f(void *arg, const struct events_row *);
struct tbl_events_walk {
	uint64_t stream_id;
	int64_t number;
	tbl_events_each_f *each;
	void *arg;
};
enum err tbl_events_each(struct txn *, const struct tbl_events_walk *);

/* Write rows that are known to be new; fastest if they are sorted. */
enum err tbl_events_put_many(struct txn *, const struct events_row *, size_t n);

#endif
