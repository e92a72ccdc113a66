/*
 * mapped - a small file that the processes of a node share by mapping it.
 */
#ifndef LIB_FILES_MAPPED_H
#define LIB_FILES_MAPPED_H

#include <stddef.h>
#include <sys/types.h>

/*
 * Map size bytes of a file of the folder dir, for reading and writing.  It is
 * made, of zeros, if it is not there.  Returned is where they are, the
 * caller's to munmap(), or NULL; errno says why.  The file's descriptor goes
 * to *fd and is the caller's to close, unless fd is NULL.
 */
void *mapped_open(const char *dir, const char *name, size_t size, int *fd);

/*
 * Map a part of an open file, which becomes that long if need be.  at is a
 * multiple of MAPPED_PAGE; the rest is as above.
 */
#define MAPPED_PAGE 65536 /* no machine has larger ones */
void *mapped_part(int fd, off_t at, size_t size);

#endif
