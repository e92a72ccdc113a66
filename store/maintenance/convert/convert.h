/*
 * convert - turns a store of layout 2, which releases up to 0.4 wrote, into one
 * of this version's layout.
 *
 * The new store is built in a subfolder, and replaces the old one only when it
 * has been verified.  Until then the old version can still open the folder.
 * After a kill or a power failure, the next call goes on where this one was.
 *
 * The new store has the old one's env_copy_id(), but a log of its own.  So a
 * backup of layout 2 with that id is of the same store, and takes no increment.
 *
 * The caller keeps all other processes out of the folder, and has no
 * environment open.  Progress goes to the log.
 */
#ifndef STORE_MAINTENANCE_CONVERT_CONVERT_H
#define STORE_MAINTENANCE_CONVERT_CONVERT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

#define CONVERT_WHY_SIZE 1024

struct verify;

enum convert_mode {
	CONVERT_KEEP_OLD, /* the old files are set aside */
	CONVERT_DROP_OLD, /* they are deleted */
	CONVERT_TRIAL     /* they stay, and the new ones are deleted */
};

struct convert {
	const char *dir;
	enum convert_mode mode;
	bool from_backup;           /* recovery applies all of the old log */
	size_t cache_bytes;         /* 0: automatic */
	uint64_t segment_bytes;     /* as in struct reclaim */
	struct verify *verify;      /* checks the new store; may be NULL */
	char why[CONVERT_WHY_SIZE]; /* after an error: a sentence */
};

/* Whether dir has a store of layout 2, or a conversion that is unfinished. */
bool convert_is_needed(const char *dir);

/*
 * Recover the old store, convert it, and verify the result.  Afterwards dir has
 * a closed store.  After an error it has the old one, or the next call
 * finishes putting the new one in its place.  If no conversion is needed, only
 * remove what an earlier one, or an old release, has left in dir.
 *
 * ERR_CORRUPT: the old store is damaged.  ERR_UNAVAILABLE: a trial cannot be
 * made while the stores are being exchanged.  ERR_DISK_FULL, ERR_NO_MEMORY,
 * ERR_IO.
 */
enum err convert_run(struct convert *);

/*
 * Only recover the old store, for a caller that looks at its log before
 * convert_run() removes it.  Clears from_backup.  The same errors.
 */
enum err convert_recover(struct convert *);

#endif
