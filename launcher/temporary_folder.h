/*
 * temporary_folder - a folder that is removed when rill exits.
 */
#ifndef LAUNCHER_TEMPORARY_FOLDER_H
#define LAUNCHER_TEMPORARY_FOLDER_H

#include <stdbool.h>
#include <stddef.h>

/*
 * In $TMPDIR or /tmp; with a read-only root, in /dev/shm.  First removes the
 * stores that this user's killed nodes have left there, if their records say so
 * (lib/files/temporary_record.h).  Dies if it cannot.  A parent is skipped if
 * the path would exceed max_length bytes there.
 */
const char *temporary_folder_make(size_t max_length);

/* Remove all from such a folder but these names, up to a NULL.  False: more is
 * left. */
bool temporary_folder_empty(const char *folder, const char *const *kept);

/*
 * Remove a folder of working files now, if it exists.  It is renamed first, so
 * that a kill never leaves a part of it in place.  Returns 0 or an errno.
 */
int temporary_folder_remove(const char *folder);

#endif
