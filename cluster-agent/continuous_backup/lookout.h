/*
 * lookout - the shipper's side of store/maintenance/continuous_backup/watch.h.
 *
 * It runs on the shipper's thread, since the uploader may be busy for hours.
 * RILL_WATCH_MS in the environment shortens the period, for tests.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_LOOKOUT_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_LOOKOUT_H

#include "cluster-agent/continuous_backup/task.h"

/* Set backup, and the rest to zero. */
struct lookout {
	struct continuous_backup *backup;
	uint64_t tenure;           /* in which the node is master */
	struct backup_state state; /* the store's, as of the last call */
	int64_t due_ms;            /* of the next look */

	struct watch watch; /* with the standing */

	/* Private. */
	uint64_t inherited; /* the position up to which a twin's commits are its
			       own */
	bool has_probed;
	uint64_t adopted; /* the id of the store, if the catalog has it first */
};

/*
 * These explain their errors in the why of the backup's shipping handle.
 * ERR_TAKEN: the store has left its timeline, and must attach again.
 */

/*
 * Give the store a timeline and the bucket a catalog, unless they have one, and
 * look.  ERR_CONFLICT: the backup is another store's, or this one's is gone.
 */
enum err lookout_attach(struct lookout *);

/*
 * Look again.  head is the newest batch that the node knows of.  ERR_TAKEN also
 * means that this is out of date.
 */
enum err lookout_look(struct lookout *, const struct batch *head);

/* The timeline has commits that the store lacks, so leave it.  Never ERR_OK. */
enum err lookout_diverge(struct lookout *);

/* The node is no longer master. */
void lookout_stop(struct lookout *);

/* Read the store's last commit, once no power failure can undo it. */
enum err lookout_read_mark(struct lookout *, struct commit_mark *);

#endif
