/*
 * scratch_store - a backup that is restored for a while, beside a node.
 *
 * A drill verifies it, and the restore of one stream reads from it.  It takes
 * neither the memory nor the disk space that the node needs, and a purge knows
 * of it (lib/files/scratch_folder.h).  A process that makes one must not open
 * the node's store.
 */
#ifndef STORE_MAINTENANCE_SCRATCH_SCRATCH_STORE_H
#define STORE_MAINTENANCE_SCRATCH_SCRATCH_STORE_H

#include <stdatomic.h>

#include "lib/files/scratch_folder.h"
#include "store/maintenance/continuous_backup/point_in_time.h"

struct scratch_store {
	struct scratch_folder folder; /* the caller claims and releases it */

	/*
	 * The caller sets conf, and of restore the callbacks and verify.  The
	 * source is an open repository, or without one restore.dir.
	 */
	struct point_in_time request;
	struct restore_plan
	    plan; /* has its target; the caller frees its catalog */
	atomic_bool is_interrupted; /* a signal handler may set it */

	char why[RESTORE_WHY_SIZE]; /* a sentence, after any error */
};

/*
 * Restore and verify.  Faults are reported to restore.verify, and are no error.
 * ERR_NO_MEMORY, ERR_DISK_FULL: there is too little beside the node.  Else the
 * errors of restore_plan_make(), point_in_time_restore() and restore_run().
 */
enum err scratch_store_restore(struct scratch_store *);

/* Open what was restored, and return what read does, or the store's error. */
typedef enum err scratch_read_f(struct env *, void *arg);
enum err scratch_store_read(
    struct scratch_store *, scratch_read_f *, void *arg);

#endif
