/*
 * owner - lets root work in another user's store.
 *
 * Any process that writes to a store may be the one that creates its next log
 * file.  If that file is root's, the node cannot open it, and stops.  Root
 * cannot simply become the node's user: its input and output may be closed to
 * that user.
 *
 * Opening a file as another user turns off the process's core dumps.
 */
#ifndef LIB_FILES_OWNER_H
#define LIB_FILES_OWNER_H

#include <stdbool.h>
#include <sys/stat.h>

/*
 * Whether this process is a root that acts for other users.  One whose
 * capabilities were dropped is a user like any other, and keeps its files.
 */
bool file_owner_may_change(void);

/*
 * Have file_owner_open() create files for the owner of the tables in this
 * folder, or if there are none, of the folder.  Does nothing unless
 * file_owner_may_change().  Call it before starting threads.
 */
void file_owner_adopt(const char *folder);

/* As open(2) with O_CLOEXEC.  A new file belongs to the adopted owner. */
int file_owner_open(const char *path, int flags, mode_t mode);

/*
 * For root: open(2) as the user and group of the folder that has the file,
 * which must exist.  A descriptor in /proc/PID/fd needs that, or else
 * CAP_SYS_PTRACE.
 */
int file_owner_open_existing(const char *path, int flags);

#endif
