/*
 * temporary_folder - a folder that is removed when rill exits.
 */
#ifndef LAUNCHER_TEMPORARY_FOLDER_H
#define LAUNCHER_TEMPORARY_FOLDER_H

/*
 * In $TMPDIR or /tmp; with a read-only root, in /dev/shm.  First removes the
 * stores that this user's killed nodes have left there.  Dies if it cannot.
 */
const char *temporary_folder_make(void);

#endif
