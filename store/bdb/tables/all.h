/*
 * all - which event stands at each position.
 *
 * This is no table of its own: store/bdb/segments/event_log.h is read for it,
 * and has the errors.  Positions follow the order of commits.  Scavenging and
 * empty appends leave gaps, and after a move (move.h) most positions have no
 * event.
 */
#ifndef STORE_BDB_TABLES_ALL_H
#define STORE_BDB_TABLES_ALL_H

#include <stdint.h>

#include "lib/guid.h"
#include "store/bdb/txn.h"

struct all_row {
	uint64_t position;
	uint64_t stream_id;
	int64_t number;
};

/* Read the row of a position.  ERR_NO_EVENT: the position has no event. */
enum err tbl_all_get(struct txn *, uint64_t position, struct all_row *);

/*
 * Read at most *n rows, ascending, from a position on; *n gets how many.  The
 * rows are written to the caller's array.
 */
enum err tbl_all_read(
    struct txn *, uint64_t from, struct all_row *rows, size_t *n);

/* The same downwards, from the last position below end. */
enum err tbl_all_read_back(
    struct txn *, uint64_t end, struct all_row *rows, size_t *n);

/* What tells an event from one that a diverged copy has at its position. */
struct event_stamp {
	uint64_t end;    /* its position, plus 1 */
	int64_t created; /* in ticks */
	struct guid id;
	uint64_t stream_id, stream_crc; /* the CRC-32 of its name */
};

/* That of the last event below end.  All zero: there is none, or an error. */
enum err tbl_all_stamp_last(struct txn *, uint64_t end, struct event_stamp *);

#endif
