/*
 * positions - where in $all the events of each stream are.
 *
 *   key     stream id v | number / 32 v
 *   value   flags 1 | for each number that has something: number % 32 1, plus
 *           32 with a position and 64 with an id | position v | event id 16
 *
 * A position is stored as the difference from the one before it in the row.
 * Until a stream outgrows its first row, that also has the stream's event ids,
 * so a short stream has no other: see event_ids.h.  Then the flags are 1.
 *
 * Stream ids are given out in order, so the streams that are being written
 * share a few pages.  An imported stream may lack numbers; each such *gap* is
 *
 *   key     NUL | stream id v | the gap's last number v
 *   value   its first number v
 *
 * The table is a node's own, and is not replicated.  Only the files of this
 * folder, txn.c and a repair use it.  Errors are those of any call on a table,
 * ERR_CORRUPT and ERR_NO_MEMORY.
 */
#ifndef STORE_BDB_TABLES_POSITIONS_H
#define STORE_BDB_TABLES_POSITIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"
#include "store/bdb/txn.h"

#define POSITIONS_PER_ROW 32

/* A row as a transaction works on it.  Bit i of a mask is for slot i. */
struct positions_row {
	uint64_t stream_id;
	uint64_t index; /* its first number / POSITIONS_PER_ROW */
	uint32_t has_position, has_id;
	bool are_ids_in_table; /* in the first row; it then has none itself */
	bool is_dirty;         /* set by whoever changes it */
	bool is_stored;
	struct positions_row *next; /* private */
	uint64_t positions[POSITIONS_PER_ROW];
	struct guid ids[POSITIONS_PER_ROW];
};

static inline unsigned int
positions_slot(int64_t number)
{
	return (unsigned int)(number % POSITIONS_PER_ROW);
}

static inline uint32_t
positions_bit(int64_t number)
{
	return UINT32_C(1) << positions_slot(number);
}

/*
 * Get the row that has a number, which is empty if none is stored.  It belongs
 * to the transaction, and is valid until this has been called twice more.
 */
enum err tbl_positions_get(
    struct txn *, uint64_t stream_id, int64_t number, struct positions_row **);

/*
 * The same for the first stored row from there on, of any stream.
 * ERR_NO_EVENT: there is none.
 */
enum err tbl_positions_next(
    struct txn *, uint64_t stream_id, int64_t number, struct positions_row **);

/*
 * Call a function for each stored row from there on, as tbl_scan() does.  They
 * are read in bulk, and the transaction does not keep them.
 */
struct tbl_positions_walk {
	uint64_t stream_id; /* not 0 */
	int64_t number;
	enum err (*each)(void *arg, const struct positions_row *);
	void *arg;
};
enum err tbl_positions_each(struct txn *, struct tbl_positions_walk);

/* Decode a stored row.  ERR_NO_EVENT: it is that of a gap. */
enum err tbl_positions_decode(
    struct positions_row *, struct slice key, struct slice value);

/* Write the rows that are dirty; before the commit at the latest. */
enum err tbl_positions_flush(struct txn *);

/* At the end of each try. */
void tbl_positions_forget(struct txn *);

#endif
