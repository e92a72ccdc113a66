/*
 * event_time - finding a time among a store's events, when no commit tells it.
 */
#ifndef STORE_MAINTENANCE_REWIND_EVENT_TIME_H
#define STORE_MAINTENANCE_REWIND_EVENT_TIME_H

#include "store/bdb/txn.h"
#include "store/maintenance/rewind/crossing.h"

struct rewind_time {
	int64_t time;              /* ticks */
	uint64_t min_end, max_end; /* what is known already */
	char why[CROSSING_WHY_SIZE];
};

/*
 * The end that keeps the commits up to the time.  ERR_INVALID: the time is
 * ambiguous, and why says so.  Also the errors of txn_run_once().
 */
enum err rewind_find_end(struct env *, struct rewind_time *, uint64_t *end);

#endif
