/*
 * time_runs - where in $all the times of events step back.
 *
 * One row in the table of indexes, where older versions do not look:
 *
 *   key     NUL | 125
 *   value   for each run: position 8 | min 8 | max 8 | skew 8; then end 8
 *
 * end is the row's backfill position.  store/index/time_runs.h has the rules.
 */
#ifndef STORE_BDB_TABLES_TIME_RUNS_H
#define STORE_BDB_TABLES_TIME_RUNS_H

#include <stddef.h>
#include <stdint.h>

#include "store/bdb/txn.h"

#define TIME_RUNS_MAX 16

/* So that the sum of two times cannot overflow.  It is after the year 9999. */
#define TIME_RUNS_MAX_TICKS (INT64_MAX / 2)

/* Consecutive events, up to the next run.  Times are in ticks. */
struct time_run {
	uint64_t position; /* of the first */
	int64_t min, max;
	int64_t skew; /* no event is older than an earlier one by more */
};

struct time_runs {
	struct time_run runs[TIME_RUNS_MAX];
	size_t n;
	uint64_t end; /* nothing is known of the events from here on */
};

/*
 * Without the row, and after an error, there are no runs and end is 0.
 * ERR_UNAVAILABLE: the table is not there.  ERR_CORRUPT.
 */
enum err tbl_time_runs_get(struct txn *, struct time_runs *);
enum err tbl_time_runs_put(struct txn *, const struct time_runs *);

#endif
