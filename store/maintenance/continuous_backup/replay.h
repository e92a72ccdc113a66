/*
 * replay - applying a repository's commits and erasures to a restored store.
 *
 * Nobody else uses the store.  Both calls can be repeated, and also have the
 * errors of txn_run_once().
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_REPLAY_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_REPLAY_H

#include "store/maintenance/continuous_backup/restore_plan.h"

struct replay {
	struct repository *repository;
	struct restore_plan *plan;
	struct env *env;
	void (*on_batch)(void *arg, size_t bytes); /* on any thread */
	void *arg;
	struct commit_mark mark; /* out: the store's */
};

/* Apply those that the store lacks.  ERR_CORRUPT: one is missing or foreign. */
enum err replay_commits(struct replay *);

/*
 * Erase the events that were erased on any timeline, at any time.  For a list
 * that is lost, see restore_plan_spare_list().
 */
enum err replay_erasures(struct replay *);

#endif
