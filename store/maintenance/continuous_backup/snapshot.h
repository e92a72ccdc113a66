/*
 * snapshot - a copy of a running store's tables and their log, as one blob.
 *
 * Recovery makes one state of them, as in store/maintenance/backup/backup.h.
 * Each chunk is a piece of one file:
 *
 *   name 32, padded with NULs | offset 8 | bytes
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_SNAPSHOT_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_SNAPSHOT_H

#include "store/bdb/segments/segment_array.h"
#include "store/maintenance/continuous_backup/catalog.h"

struct env;

/*
 * Add the files to the snapshot's blob, set its mark, and list the segments
 * that it needs.  The caller holds the logs (keeper_hold_logs()) until the
 * repository has those too.  Also the errors of env_copy_pages() and
 * txn_run_once().
 */
enum err snapshot_upload(struct repository *, struct env *, struct snapshot *,
    struct segment_array *);

/* Write a chunk to its file in a folder, and flush it.  ERR_CORRUPT. */
enum err snapshot_write_chunk(
    struct repository *, const char *dir, struct slice);

#endif
