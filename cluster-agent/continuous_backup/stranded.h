/*
 * stranded - a node that has stubs, but no "backup_url".
 *
 * The setting was removed too early, or a restore made the store with other
 * settings.  The bucket has the only copy of those events, and nothing holds
 * them there any more.  Its job says so in the log, and in the backup's status,
 * from which the problem and the metrics follow.  The node reads them from the
 * backup that the stubs name, and writes nothing there.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_STRANDED_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_STRANDED_H

#include "lib/err.h"

struct background_job;
struct conf;
struct fetcher;

/*
 * Before the store of a node without "backup_url" is opened.  *out is for the
 * caller to stop; NULL: there are no stubs, or the log says why not.
 */
void stranded_prepare(struct fetcher **out, const struct conf *);

/* The job's argument is the agent.  With "backup_url" it does nothing. */
enum err stranded_step(struct background_job *);

#endif
