/*
 * store_renewal - new files for the tables that hold event data, and a new
 * cache, undo log and transaction log, while the agent goes on running.
 *
 * The library cannot wipe its cache.  So the workers are asked to leave, and
 * the environment is closed, and opened again (env_reopen()).  Requests wait
 * meanwhile, and writes are slowed down just before, which keeps that pause
 * short.  Raft goes on, and a master stays the master.
 */
#ifndef CLUSTER_AGENT_JOBS_STORE_RENEWAL_H
#define CLUSTER_AGENT_JOBS_STORE_RENEWAL_H

#include "lib/err.h"

struct conf;
struct custody;
struct env;
struct keeper;
struct reclaimer;
struct store;

/* All are the agent's own, and borrowed. */
struct store_renewal {
	const struct conf *conf;
	struct env *env;
	struct keeper *keeper;
	struct reclaimer *reclaimer;
	struct custody *custody;
	struct store *store;
	struct continuous_backup *backup; /* for the purger; may be NULL */
	struct fetcher *fetcher;          /* likewise: that of a copy */
};

/*
 * Afterwards only current segments and the Raft log can hold what was deleted
 * before the call, and the next backup is a full one.
 *
 * ERR_TAKEN: a backup or a copy of the store is being made.  ERR_UNAVAILABLE:
 * the workers have not been let in yet.  ERR_BUSY: one did not leave in time.
 * The errors of env_renew_log(), reclaim_run() and env_reopen().  If the
 * environment cannot be opened again, the process ends, and the next one
 * recovers it.
 */
enum err store_renewal_run(struct store_renewal *);

#endif
