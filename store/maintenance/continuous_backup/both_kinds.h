/*
 * both_kinds - a folder with a continuous backup, and one of `rillctl backup`.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_BOTH_KINDS_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_BOTH_KINDS_H

#include "store/maintenance/continuous_backup/restore_plan.h"

/*
 * Compare the plan for a repository's latest moment with the backup that its
 * folder may also have.  ERR_OK: there is none, or it has no later events.
 * ERR_WRONG_VERSION: that one is newer.  ERR_CONFLICT: it cannot be read, or
 * positions and times disagree.  After those, the bucket's why says how to
 * restore each of them.
 */
enum err both_kinds_compare(struct repository *, const struct restore_plan *);

#endif
