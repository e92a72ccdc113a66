/*
 * counters - the next position, the next stream id, and what was removed.
 *
 * One row: key "next", value layout 4 | next position 8 | next stream id 8 |
 * events removed 8.  layout is a number for how all tables are laid out.
 * Whoever writes reads it first.  That takes the write lock (isolation.h), so
 * writers of several processes, and scavenging, queue instead of deadlocking.
 * In a cluster the table also has the rows of cluster.h, and it may have that
 * of upkeep/index_progress.h.
 *
 * Once positions have been skipped, by an empty append or a move, there is also
 * the row with the key "skipped", and the value: such positions 8.  A move can
 * take positions back (rows.h), so that number counts modulo 2^64.
 *
 * From a move (move.h) until an application's first append, the row "next"
 * ends with: floor 8.  That append jumps to the floor, which is above every
 * position that the source may have given to a reader.  Until then the move can
 * resume below it.
 *
 * During a switch (switchover.h) the row has a floor, which may be 0, and one
 * more byte.  That makes 0.5 refuse the store.  It would take writes on a
 * follower, and scavenge what the mirror has not sent.
 */
#ifndef STORE_BDB_TABLES_COUNTERS_H
#define STORE_BDB_TABLES_COUNTERS_H

#include <stdint.h>

#include "store/bdb/txn.h"

#define COUNTERS_LAYOUT 3

struct counters {
	uint64_t position;
	uint64_t stream_id;
	uint64_t removed; /* events that scavenging has removed, in all */
	uint64_t floor;   /* 0: none */
};

/*
 * Read the counters.  A store without any gets the first values.  ERR_CORRUPT:
 * also if the number of the layout is another.
 */
enum err tbl_counters_get(struct txn *, struct counters *);

/* The same, for those that run a txn_body_f. */
static inline enum err
tbl_counters_read(struct txn *tx, void *counters)
{
	return tbl_counters_get(tx, counters);
}

enum err tbl_counters_get_for_update(struct txn *, struct counters *);

/* How many positions were given out that no event ever had.  ERR_CORRUPT. */
enum err tbl_counters_get_skipped(struct txn *, uint64_t *n);
enum err tbl_counters_put_skipped(struct txn *, uint64_t n);

/*
 * Take what a stored row says of the counters or of that number, if anything.
 * ERR_CORRUPT.
 */
enum err tbl_counters_decode(
    struct counters *, uint64_t *skipped, struct slice key, struct slice value);

/* How many rows the table has, not counting the optional ones. */
enum err tbl_counters_count(struct txn *, uint64_t *n);

/*
 * Whether the tables are laid out as this program lays them out.  A store that
 * has no counters yet is accepted.  *end gets the next event's position.
 * ERR_CORRUPT: the layout is another, and the log says so.  ERR_RECOVERY,
 * ERR_BUSY, ERR_NO_MEMORY, ERR_IO.
 */
enum err tbl_counters_check(struct env *, uint64_t *end);

enum err tbl_counters_put(struct txn *, const struct counters *);

/*
 * Write a row of this table from a write set.  There, the row "next" has the
 * format of write sets in place of the layout.  ERR_CORRUPT: it is unknown.
 */
enum err tbl_counters_apply(struct txn *, struct slice key, struct slice value);

#endif
