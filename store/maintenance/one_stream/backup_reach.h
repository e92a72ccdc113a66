/*
 * backup_reach - whether a continuous backup has caught up with a moment.
 *
 * A backup cannot tell a quiet store from commits that are not shipped yet.
 * The running node can.
 */
#ifndef STORE_MAINTENANCE_ONE_STREAM_BACKUP_REACH_H
#define STORE_MAINTENANCE_ONE_STREAM_BACKUP_REACH_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct restore_plan;
struct store;

/*
 * Have the node in this data folder ship all that it has, and wait some seconds
 * for that.  It returns early on a replica, and if shipping keeps failing.
 */
void backup_reach_extend(const char *dir);

struct backup_reach {
	bool is_exhausted; /* the backup has no commit after the moment */
	uint64_t store;    /* as in struct backup_state */
	uint64_t timeline; /* the id of one that a person named; or 0 */
	uint64_t end;      /* the position after its events */
	int64_t time;      /* of its last commit, in ticks */
};

struct backup_reach backup_reach_of(const struct restore_plan *);

/*
 * ERR_BEHIND: the store has written events that the backup lacks, and not
 * provably after the moment, in ticks.  The backup of another store, or a named
 * timeline that the store is not on, is never behind.  Else the errors of
 * transaction_read().
 */
enum err backup_reach_check(
    struct store *, const struct backup_reach *, int64_t moment);

#endif
