/*
 * purge - the last purge that was requested, and whether it may begin.
 *
 * It is a row of the table of indexes, so it reaches every node, and outlives
 * the master.  Older versions skip keys there that begin with NUL, but would
 * mistake an unknown row of the counters for damage.
 *
 *   key     NUL, 127
 *   value   requested 8 | ready 8
 *
 * They also take a longer value for damage, so the removal of stores that are
 * set aside has a row of its own.
 *
 *   key     NUL, 123
 *   value   waiting: request 8 | before 8; carrier 8; due: request 8 | before 8
 *
 * So has the time from which the hours until the next purge count.
 *
 *   key     NUL, 120
 *   value   ticks 8
 *
 * And so has what the scavenge of the last ready request had to skip, if
 * anything.
 *
 *   key     NUL, 116
 *   value   streams 8 | indexes 1 | backup 1 | 8 stream ids, 8 each
 *
 * And the events that it had to leave for a switch, if any.
 *
 *   key     NUL, 117
 *   value   their number v
 */
#ifndef STORE_BDB_TABLES_PURGE_H
#define STORE_BDB_TABLES_PURGE_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/txn.h"

/* A request is named by its time, in ticks; 0: there was none. */
struct purge_row {
	int64_t requested;
	int64_t ready; /* the last one whose rows have all been deleted */
};

/* A txn_body_f, whose arg is the row.  ERR_CORRUPT. */
enum err tbl_purge_get(struct txn *, void *row);
enum err tbl_purge_put(struct txn *, const struct purge_row *);

/*
 * The master's clock at the last request.  The names of requests rise, so they
 * stay ahead once the clock was.  0: unknown.  ERR_CORRUPT.
 */
enum err tbl_purge_get_time(struct txn *, int64_t *ticks);
enum err tbl_purge_put_time(struct txn *, int64_t ticks);

/* Of the stores that are set aside.  All 0: there is none. */
struct purge_removal {
	int64_t request; /* that asked for it */
	int64_t before;  /* the master's clock then, in ticks */
};

/*
 * A removal waits with its request, and with later ones that replace that
 * before it is ready.  It is due once one of them is ready.  So a master that
 * does not know this row cannot make a removal due that was withdrawn.
 */
struct purge_removals {
	struct purge_removal waiting;
	int64_t carrier;          /* the last of those requests */
	struct purge_removal due; /* the last one before it that became due */
};

/* ERR_CORRUPT. */
enum err tbl_purge_get_removals(struct txn *, struct purge_removals *);
enum err tbl_purge_put_removals(struct txn *, const struct purge_removals *);

#define PURGE_MAX_SKIPPED_IDS 8

/* No purge is complete while there are any.  All 0: there are none. */
struct purge_skips {
	uint64_t streams;
	uint64_t ids[PURGE_MAX_SKIPPED_IDS]; /* of the first ones; then 0 */
	bool has_indexes;
	bool is_for_backup; /* that purge was to reach the continuous backup */
};

static inline bool
purge_has_skips(const struct purge_skips *s)
{
	return s->streams > 0 || s->has_indexes;
}

/* A txn_body_f, whose arg is the struct purge_skips.  ERR_CORRUPT. */
enum err tbl_purge_get_skips(struct txn *, void *skips);
enum err tbl_purge_put_skips(struct txn *, const struct purge_skips *);

/*
 * How many hidden events the last purge has left for a switch: see
 * tbl_switchover_get_horizon().  It is not complete then.  ERR_CORRUPT.
 */
enum err tbl_purge_get_held(struct txn *, uint64_t *events);
enum err tbl_purge_put_held(struct txn *, uint64_t events);

#endif
