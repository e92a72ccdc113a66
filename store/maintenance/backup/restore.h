/*
 * restore - reading a backup, and making a store of it.
 *
 * While it is being made the data folder has the file `restoring`, and no agent
 * starts on it.
 *
 * The backup stays as it is.  What was restored belongs to no cluster and to no
 * timeline of a continuous backup, and its positions jump (rewind/jump.h).
 * It can still join a cluster that has all of its events: see provenance.h.
 */
#ifndef STORE_MAINTENANCE_BACKUP_RESTORE_H
#define STORE_MAINTENANCE_BACKUP_RESTORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/files/files.h"

#define RESTORE_WHY_SIZE 1024

struct custody;
struct json_t;
struct manifest;
struct restore;
struct verify;

/*
 * Read a backup from the first byte to the last, and find out whether the files
 * are as they were copied; also one that has just been made.  On an error why
 * is a sentence.  ERR_CORRUPT: the backup is damaged.  ERR_UNAVAILABLE: step
 * said stop.  ERR_DISK_FULL, ERR_IO.
 */
struct restore_reading {
	const char *dir;
	const struct manifest *manifest;
	uint32_t from_log; /* only the log, from this file on; 0: everything */
	bool skips_segments;
	/* CRC-32s by file, to compare instead of the slow SHA-256; or NULL. */
	const struct json_t *crcs;
	const char *to; /* a folder that gets copies of the files, or NULL */
	files_step_f *step; /* or NULL */
	void *arg;
	char why[600];
};
enum err restore_read(struct restore_reading *);

typedef void restore_progress_f(void *arg, const struct restore *);

struct restore {
	const char *dir;  /* the backup */
	const char *data; /* where to restore it; must not have a store */
	bool as_copy;     /* see lib/files/copy_mark.h */
	size_t cache_bytes;
	restore_progress_f *on_progress;
	struct verify *verify; /* for the check of what was restored */
	void *arg;

	/* How far it is, and what came of it. */
	uint64_t bytes, all;
	int64_t at;          /* ticks: what was committed then is there */
	bool has_connectors; /* which now wait: see connector_hold.h */
	char why[RESTORE_WHY_SIZE];
};

/*
 * Copy the backup, recover the store, convert it if it is of layout 2, and
 * verify it.  On an error, *verify has the faults that were found, or why is a
 * sentence for the user.
 *
 * ERR_NO_EVENT: dir has no complete backup.  ERR_TAKEN: data has a store, or an
 * agent runs there.  ERR_CORRUPT: the backup is damaged.  ERR_DISK_FULL,
 * ERR_IO.
 */
enum err restore_run(struct restore *);

/*
 * Its first and last step, with the same errors: lock and mark a folder that
 * has no store, and open it to agents.  The caller closes the custody in any
 * case.  Every kind of restore ends with the second, while the store is closed.
 */
enum err restore_begin(struct restore *, struct custody **, bool may_resume);
enum err restore_finish(struct restore *);

/* For the agent: whether a restore into data was begun and not finished. */
bool restore_is_unfinished(const char *data);

#endif
