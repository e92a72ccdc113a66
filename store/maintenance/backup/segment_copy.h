/*
 * segment_copy - brings a store's closed segments into a backup.
 *
 * A segment's name has the hash of its events, so one that the previous backup
 * has is not copied again.  Any other is checked and hashed on other threads
 * while it is copied, and the copy is read back from the disk.
 */
#ifndef STORE_MAINTENANCE_BACKUP_SEGMENT_COPY_H
#define STORE_MAINTENANCE_BACKUP_SEGMENT_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct backup;
struct manifest;

struct segment_copy {
	struct backup *backup;      /* gets the progress, and why it failed */
	const struct manifest *old; /* NULL: there is no previous backup */
	struct manifest *next;      /* its folder exists; gets each segment */
};

/*
 * Add a segment, or all in the data folder, unless next has it already.
 *
 * One that is damaged or missing is noted in next.  A full backup takes what is
 * left of it, and an increment ends with ERR_CORRUPT.  That also means that a
 * copy failed verification.  ERR_UNAVAILABLE: on_progress said stop.
 * ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO.
 */
enum err segment_copy_one(const struct segment_copy *, const char *name);
enum err segment_copy_all(const struct segment_copy *);

/* Whether next has damage that old lacks, so that old may have more events. */
bool segment_copy_has_new_damage(const struct segment_copy *);

/* Add what segment_copy_all() will do to the backup's all and total. */
void segment_copy_estimate(const struct segment_copy *);

/*
 * Once next is the backup: remove the segments in its folder that it does not
 * name.  Returns 0, or errno.
 */
int segment_copy_drop_others(const struct segment_copy *);

#endif
