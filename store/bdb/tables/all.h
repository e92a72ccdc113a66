/*
 * all - which event stands at each position.
 *
 *   key     position v, see varint.h
 *   value   stream id v | number v, see store/events/event_record.h
 *
 * Positions follow the order of commits.  Scavenging and empty appends leave
 * gaps, and after a move (move.h) most positions have no event.
 */
#ifndef STORE_BDB_TABLES_ALL_H
#define STORE_BDB_TABLES_ALL_H

#include <stdint.h>

#include "store/bdb/txn.h"

struct all_row {
	uint64_t position;
	uint64_t stream_id;
	int64_t number;
};

/* Add a row.  ERR_TAKEN: the position has an event already. */
enum err tbl_all_insert(struct txn *, const struct all_row *);

/* Delete a row.  ERR_NO_EVENT: the position has no event. */
enum err tbl_all_delete(struct txn *, uint64_t position);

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

/* Write rows that are known to be new; fastest if they are sorted. */
enum err tbl_all_put_many(struct txn *, const struct all_row *, size_t n);

#endif
