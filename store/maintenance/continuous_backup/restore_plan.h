/*
 * restore_plan - which snapshot and which commits make up a moment.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_RESTORE_PLAN_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_RESTORE_PLAN_H

#include "store/maintenance/continuous_backup/batch.h"
#include "store/maintenance/continuous_backup/catalog.h"

struct restore_target {
	enum { RESTORE_LATEST, RESTORE_TIME, RESTORE_POSITION } kind;
	int64_t value; /* ticks or a position, which is included */
	/* Its number.  0: the main line, or an ancestor with the moment. */
	uint64_t timeline;
};

struct restore_plan {
	struct restore_target target;
	struct catalog catalog;
	const struct timeline *timeline; /* both point into it */
	const struct snapshot *snapshot;
	uint64_t batch_end;      /* those from the snapshot's on are replayed */
	struct commit_mark last; /* up to this commit */
	bool has_target;         /* a batch reaches past the moment */
	bool rewinds;            /* the snapshot is later than the moment */
	bool is_cut_short; /* there are later commits, but a gap before them */
	uint64_t max_position; /* that any timeline has reached */
};

/*
 * Fill in a plan that has its target.  Free its catalog in any case.
 * ERR_NO_EVENT: the repository is empty, or has no snapshot yet.  ERR_INVALID:
 * it lacks the moment or the timeline.  ERR_CONFLICT: see main_line_follow().
 * ERR_CORRUPT.
 */
enum err restore_plan_make(struct repository *, struct restore_plan *);

#endif
