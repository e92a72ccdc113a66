/*
 * sweep - deleting the objects that the catalog does not need.
 *
 * An upload in progress looks like garbage.  So a sweep lists, then begins a
 * new epoch, and deletes what the catalog lacks even then.  It admits no blob
 * of an earlier epoch afterwards.  Keys that are not Rill's are left alone.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_SWEEP_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_SWEEP_H

#include "store/maintenance/continuous_backup/catalog.h"

/*
 * The catalog is loaded anew.  With BUCKET_VERSIONS, it also checks that all is
 * gone.  ERR_DENIED: the bucket forbids that.
 */
enum err sweep_repository(
    struct repository *, struct catalog *, enum bucket_scope);

#endif
