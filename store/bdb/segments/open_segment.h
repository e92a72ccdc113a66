/*
 * open_segment - the newest events, until they are written to a closed segment.
 *
 *   key     last position v
 *   value   first position v | bytes before v | events before v | events v |
 *           tail bytes v | tail position v | length v | records
 *
 * A row covers the positions from first to last, and begins where the one
 * before it ends.  Its records are a packed block (store/events/block.h), or,
 * in the *tail* at the table's end, those of one transaction as they are.
 *
 * The table is a node's own, and is not replicated.
 */
#ifndef STORE_BDB_SEGMENTS_OPEN_SEGMENT_H
#define STORE_BDB_SEGMENTS_OPEN_SEGMENT_H

#include <stdint.h>

#include "store/bdb/txn.h"

struct open_row {
	uint64_t first, last; /* positions, both included */
	/* In the packed rows before it, since the table was last empty. */
	uint64_t bytes_before, events_before;
	uint64_t events;
	uint64_t tail_bytes; /* of the tail up to its end; 0: it is packed */
	uint64_t tail_first; /* the first position of the tail */
	uint64_t bytes;      /* of its records as they are stored */
	struct slice records;
	struct slice unpacked; /* only to put a packed one: see block_ids.h */
};

/*
 * Read the first row whose last position is at least this one; its records then
 * point into the buf.  Without a buf they are not read.  ERR_NO_EVENT: there is
 * none.  ERR_CORRUPT, ERR_NO_MEMORY.
 */
enum err tbl_open_segment_find(
    struct txn *, uint64_t position, struct open_row *, struct buf *);

/* The same for the last row, without its records. */
enum err tbl_open_segment_last(struct txn *, struct open_row *);

/* All but last, from a row's value, into which it points.  ERR_CORRUPT. */
enum err tbl_open_segment_decode(struct open_row *, struct slice value);

/* Its member bytes is ignored.  ERR_NO_MEMORY. */
enum err tbl_open_segment_put(struct txn *, const struct open_row *);

enum err tbl_open_segment_delete(struct txn *, uint64_t last);

#endif
