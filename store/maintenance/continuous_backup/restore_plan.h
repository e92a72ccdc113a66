/*
 * restore_plan - which snapshot and which commits make up a moment.
 *
 * A moment is replayed from the last snapshot before it that is whole.  If
 * there is none, or a commit on the way is lost, it is rewound from the next
 * one.  If that fails too, the error says how far a restore can get.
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
	/* Look for holes now, since no restore follows that would meet them. */
	bool is_surveyed;
	bool accepts_less;      /* the latest moment may end at a hole */
	bool may_unerase;       /* a lost list of erasures does not stop it */
	bool may_lose_segments; /* nor do lost segments */

	struct catalog catalog;
	const struct timeline *timeline; /* both point into it */
	const struct snapshot *snapshot;
	uint64_t batch_first, batch_end; /* those that are replayed */
	struct commit_mark last;         /* up to this commit */
	bool rewinds; /* the snapshot is later than the moment */
	/* Of a rewind: the least and the greatest that its end can be. */
	uint64_t min_end, max_end;
	bool is_cut_short; /* there are later commits, but a gap before them */
	bool is_past_end;  /* the time is later than the last commit */
	bool unerases;     /* erased events may come back */
	bool spares_segments;  /* no snapshot has all of its own */
	uint64_t max_position; /* that any timeline has reached */
	int64_t max_time;      /* the same, in ticks */
	/* A sentence on an object that it has to do without, or empty. */
	char damage[BUCKET_WHY_SIZE];
};

/*
 * Fill in a plan that has its first five members.  Free its catalog in any
 * case.  ERR_NO_EVENT: the repository is empty, or has no snapshot yet.
 * ERR_INVALID: it lacks the moment or the timeline, or the time is ambiguous or
 * in the future.  ERR_CORRUPT: the moment needs an object that is lost.
 * ERR_CONFLICT: see main_line_follow().
 */
enum err restore_plan_make(struct repository *, struct restore_plan *);

/*
 * Choose again, after a restore has met the damage that bucket.why names, with
 * the same errors.  is_spoiled has a member for each of the catalog's
 * snapshots: those are avoided, and it may get more.
 */
enum err restore_plan_revise(
    struct repository *, struct restore_plan *, bool *is_spoiled);

/*
 * Do without the catalog's list of erasures with this index, which is lost.
 * ERR_CORRUPT: the moment may lack those erasures, and may_unerase is not set.
 */
enum err restore_plan_spare_list(
    struct repository *, struct restore_plan *, size_t index);

#endif
