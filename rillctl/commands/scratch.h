/*
 * scratch - a scratch store as the command line describes it.
 */
#ifndef RILLCTL_COMMANDS_SCRATCH_H
#define RILLCTL_COMMANDS_SCRATCH_H

#include "rillctl/commands/findings.h"
#include "store/maintenance/scratch/scratch_store.h"
#include "store/maintenance/verify.h"

struct ctl_args;

/* It must stay where it is. */
struct ctl_scratch {
	struct scratch_store store;
	struct repository repository;
	struct ctl_findings found;
	struct verify verify;
};

/*
 * Wait for the scratch folder of the node in data, which may be NULL.  Call it
 * while there are no threads.  Returns an exit status, and has reported a
 * failure.  End it in either case.
 */
int ctl_scratch_begin(
    struct ctl_scratch *, const struct ctl_args *, const char *data);

/*
 * Restore the continuous backup that the first word names, or the node's; or
 * the backup in this folder, unless it is NULL.  As scratch_store_restore().
 */
enum err ctl_scratch_restore(
    struct ctl_scratch *, const struct ctl_args *, const char *folder);

/* Remove it.  Returns the status, or another if that fails. */
int ctl_scratch_end(struct ctl_scratch *, int status);

#endif
