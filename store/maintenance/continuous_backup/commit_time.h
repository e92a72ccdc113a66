/*
 * commit_time - finding a time among a timeline's commits.
 *
 * Times need not rise, so commits are read in order, and not bisected.  That
 * begins at the last snapshot up to which all is in order and before the time.
 * It ends when no jump that was seen could take the clock back there.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_COMMIT_TIME_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_COMMIT_TIME_H

#include "store/maintenance/continuous_backup/catalog.h"
#include "store/maintenance/rewind/crossing.h"

struct commit_time {
	const struct catalog *catalog;
	const struct timeline *timeline; /* it has a snapshot */
	int64_t time;                    /* ticks */

	/* What is found.  A point's batch is 0 unless it was read from one. */
	struct crossing crossing;
	bool is_exact; /* no event lies between its two points */
	/* From this sequence on, all commits up to it were read. */
	uint64_t whole_since;
};

/* ERR_INVALID: the time is ambiguous.  Batches that are lost are no error. */
enum err commit_time_find(struct repository *, struct commit_time *);

#endif
