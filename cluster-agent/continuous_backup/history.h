/*
 * history - whether a store has the commits that its timeline has shipped.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_HISTORY_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_HISTORY_H

#include "store/maintenance/continuous_backup/batch.h"

struct env;

struct history {
	struct repository *repository;
	struct env *env;
	struct commit_mark mark; /* the store's, committed and durable */
	struct batch head;       /* the timeline's newest */
};

/*
 * ERR_WRONG_VERSION: the last shipped commit is not this store's.  Other errors
 * are explained in the bucket's why.
 */
enum err history_check(const struct history *);

enum history_relation {
	HISTORY_UNKNOWN, /* the backup no longer has the batch that would tell
			  */
	HISTORY_EARLIER, /* the timeline has all of the store's commits */
	HISTORY_DIVERGED /* it has others in place of the last ones */
};

/* For a store that has failed history_check(). */
enum err history_relate(const struct history *, enum history_relation *);

#endif
