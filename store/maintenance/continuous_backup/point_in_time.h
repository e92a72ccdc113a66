/*
 * point_in_time - making a store of a restore_plan.
 *
 * The file `restoring` says how far it has come, so the same restore goes on
 * after an interruption.  Another one keeps only the segments.  The repository
 * is only read.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_POINT_IN_TIME_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_POINT_IN_TIME_H

#include "store/maintenance/backup/restore.h"
#include "store/maintenance/continuous_backup/restore_plan.h"

struct conf;

struct point_in_time {
	struct restore
	    restore; /* its dir is not used; progress comes on any thread */
	struct repository *repository;
	const struct restore_plan *plan;
	const struct conf *conf; /* whose "local_segments_mb" is kept */

	/* What came of it. */
	/* Another one, if that met damage.  It borrows the first one's catalog.
	 */
	struct restore_plan followed;
	char first_damage[BUCKET_WHY_SIZE]; /* that it met; or empty */
	bool was_resumed;
	uint64_t end;         /* the position after those that were restored */
	uint64_t projections; /* that start over: see rewind.h */
};

/*
 * Restore and verify.  Faults are reported to restore.verify, and are no error.
 * ERR_TAKEN: the folder has a store, or an agent runs there.  ERR_CORRUPT: the
 * backup is damaged, and no other snapshot reaches the moment.  ERR_INVALID:
 * the time of a rewind is ambiguous.
 */
enum err point_in_time_restore(struct point_in_time *);

/* Remove a restore's folder, finished or not.  Returns 0, or errno. */
int point_in_time_discard(const char *dir);

#endif
