/*
 * pace - the writes of a background job, which share the writer with appends.
 *
 * While others append, each write is followed by a pause.  With its wait for
 * the lock, that is as long or longer.  So appends keep at least half of the
 * writer's time.
 */
#ifndef STORE_MAINTENANCE_PACE_H
#define STORE_MAINTENANCE_PACE_H

#include <stdint.h>

#include "store/bdb/txn.h"

struct pace {
	struct env *env;
	bool is_local; /* see TXN_WRITE_LOCAL; the caller checks for disk space
			*/
	uint64_t position; /* the next one, at the last write; 0 at first */
	int64_t locked_us; /* when that write got the lock */
};

/*
 * Run the body under the write lock, and pause.  A crash may lose the write.
 * ERR_DISK_FULL, and the errors of txn_run_once().
 */
enum err pace_write(struct pace *, txn_body_f *, void *arg);

/*
 * For a body that can stop after any row: whether it has had the lock for a
 * few milliseconds, which is as long as appends should wait for it.
 */
bool pace_turn_is_over(const struct pace *);

#endif
