/*
 * backup - a copy of a store in use, and what was written since.
 *
 * manifest.h says what a backup looks like.
 *
 * A full backup copies the closed segments first, since they take longest. Then
 * it copies the tables, page by page, and the log from what recovery needed
 * before on; recovery makes one state of them: that of when the log was copied.
 * Last come the segments that were written meanwhile.  An increment adds the
 * log and the segments since, and drops the segments that the store no longer
 * has.  It first reads all of the previous backup, and builds on no damage.
 *
 * Of a segment that is damaged in the store, a backup takes the previous one's
 * sound copy, or else what is left.
 *
 * What was copied is read again, from the disk, before the backup counts.  The
 * agent must keep its log files and segments meanwhile, see control_hold(), and
 * only one backup of a store may be made at a time.
 *
 * The disk that the backup goes to may take its time, or hang: the store is
 * only visited for moments, and nobody who uses it waits.
 */
#ifndef STORE_MAINTENANCE_BACKUP_BACKUP_H
#define STORE_MAINTENANCE_BACKUP_BACKUP_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

#define BACKUP_WHY_SIZE 1024

struct backup;
struct env;
struct job_progress;

/* Open the store for a moment, and leave it again. */
typedef enum err backup_enter_f(void *arg, struct env **);
typedef void backup_leave_f(void *arg, enum err);

/* Called now and then with the progress.  False: stop. */
typedef bool backup_progress_f(void *arg, const struct backup *);

struct backup {
	backup_enter_f *enter;
	backup_leave_f *leave;
	const char *data; /* the data folder */
	const char *dir;  /* where the backup is, or is to be */
	bool full;        /* make a full one even if an increment would do */
	bool may_replace; /* also one from before the store was restored */
	backup_progress_f *on_progress;
	/* Gets a sentence for each damaged segment that it has; or NULL. */
	void (*on_damage)(void *arg, const char *sentence);
	void *arg;

	/* How far it is, and what came of it. */
	bool is_increment;
	bool has_kept;        /* an earlier backup stays, and why says where */
	bool is_damaged;      /* it was made, with ERR_CORRUPT */
	uint64_t bytes, all;  /* copied, and about how many there are */
	uint64_t checked;     /* read again */
	uint64_t done, total; /* all the work, even in time; total 0: unknown */
	char why[BACKUP_WHY_SIZE];

	struct job_progress *job; /* private */
};

/*
 * Make a backup.  If the folder holds none, it is a full one.  Else it is an
 * increment, or a full one if an increment does not fit, and then why says the
 * reason.  The old backup stays valid until the new one is complete, and for
 * good if the store lacks its last event or has new damage: see generations.h.
 *
 * On an error why is a sentence for the user.  ERR_WRONG_VERSION: the folder
 * has the backup of another store, or the store is a copy and it has any.
 * ERR_INVALID: the folder has other files.
 * ERR_UNAVAILABLE: the store is not open, or on_progress said stop.
 * ERR_DISK_FULL, ERR_RECOVERY, ERR_IO, ERR_CORRUPT.
 */
enum err backup_run(struct backup *);

/* For segment_copy.c: add to done, and report the progress.  False: stop. */
bool backup_advance(struct backup *, uint64_t bytes);

#endif
