/*
 * restoring - the model of point_in_time.h, which follows the real plan.
 */
#ifndef TESTS_SIMULATION_BACKUP_RESTORING_H
#define TESTS_SIMULATION_BACKUP_RESTORING_H

#include "store/maintenance/continuous_backup/restore_plan.h"
#include "tests/simulation/backup/contents.h"

/* What a plan comes to. */
struct restored {
	struct contents contents; /* as of the plan's last commit */
	uint64_t end;             /* the events from here on are cut off */
	event_set events;
	event_set listed; /* the erasures that it applies */
};

/* It takes no time.  ERR_CORRUPT: an object is missing, or does not fit. */
enum err restoring_read(
    struct repository *, const struct restore_plan *, struct restored *);

/* Make a new store.  Also the errors of restore_plan_make(). */
enum err restoring_run(
    struct repository *, struct restore_target, struct contents *);

#endif
