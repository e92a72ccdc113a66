/*
 * expiry - what a catalog keeps.  These only edit it; sweep.h deletes objects.
 *
 * A snapshot needs the segments that its node held when it was added.  So a
 * segment stays while anybody holds it, and then for as long as a snapshot from
 * before its release does.  A list of erasures stays for older snapshots too.
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_EXPIRY_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_EXPIRY_H

#include "lib/clock.h"
#include "store/maintenance/continuous_backup/catalog.h"

/* A store that ships renews its timeline's active at least this often. */
#define EXPIRY_HEARTBEAT_TICKS ((int64_t)6 * 3600 * CLOCK_TICKS_PER_S)

/*
 * Drop what a timeline does not need to restore any moment from a time on.
 * It must have a snapshot.  One whose time is out of order displaces no other.
 */
void expiry_apply_window(struct catalog *, uint64_t timeline, int64_t since);

/* The rest need the consent of lineage.h, for each timeline that they drop. */

/* Drop what restores a timeline, but not what its nodes hold. */
void expiry_drop_snapshots(struct catalog *, uint64_t timeline);

/* Drop a timeline.  Its children can then be rewound as far as it reached. */
void expiry_drop_timeline(struct catalog *, uint64_t timeline);

/*
 * Drop all but a timeline's newest snapshot, whose segments must still be held,
 * and what its nodes hold.
 */
void expiry_purge(struct catalog *, uint64_t timeline);

#endif
