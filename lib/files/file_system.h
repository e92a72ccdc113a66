/*
 * file_system - whether a folder's file system does what a store needs.
 *
 * A store needs locks that exclude, shared writable mappings, a rename that
 * replaces, and flushes of files and folders.  It does without sockets, hard
 * and symbolic links, fallocate(2) and files without a name.
 */
#ifndef LIB_FILES_FILE_SYSTEM_H
#define LIB_FILES_FILE_SYSTEM_H

#include <stdbool.h>

#define FILE_SYSTEM_WHY_SIZE 1024

/* Takes the folder, what is missing, the error, and advice. */
#define FILE_SYSTEM_LACKS \
	"the file system of %s lacks %s (%s), which a store needs; %s"

#define FILE_SYSTEM_LOCKS "file locks"
#define FILE_SYSTEM_LOCKS_ADVICE \
	"mount NFS with vers=4.1, or choose another volume"

/*
 * Try each on a file named DATA_PROBE, which is then removed.  False: why names
 * the first that is missing.  A failure that may pass, such as a full disk, is
 * left for the store to meet.
 */
bool file_system_check(const char *dir, char why[FILE_SYSTEM_WHY_SIZE]);

#endif
