/*
 * reconcile - what a look at the catalog changes in the store.
 *
 * The store remembers where its backup is, makes up for the erasures and the
 * purge that this backup has missed, and holds or frees its connectors.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_RECONCILE_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_RECONCILE_H

#include "cluster-agent/continuous_backup/lookout.h"

/*
 * After a look that has succeeded, with its catalog.  It mostly writes nothing.
 * The errors of txn_run_once(), explained as in lookout.h.
 */
enum err reconcile_store(const struct lookout *, const struct catalog *);

#endif
