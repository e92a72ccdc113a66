/*
 * ballast - a file in the data folder that only holds disk space.
 *
 * Whoever fills the disk cannot take that space, and any process of the node
 * can get it back by shrinking the file.  All of this is best effort: on a file
 * system that cannot allocate space ahead, the file stays empty.
 */
#ifndef LIB_FILES_BALLAST_H
#define LIB_FILES_BALLAST_H

#include <stdbool.h>
#include <stdint.h>

/* Free space for the small files and the log that a starting node writes. */
#define BALLAST_START_BYTES ((uint64_t)8 << 20)

/* What it holds; 0: there is none. */
uint64_t ballast_bytes(const char *dir);

/*
 * That and the disk's free bytes, while it is neither growing nor shrinking.
 * UINT64_MAX: unknown.
 */
uint64_t ballast_with_free_bytes(const char *dir);

/* Create, grow or shrink it.  0 removes it.  Returns 0, or errno. */
int ballast_resize(const char *dir, uint64_t bytes);

/*
 * Shrink it until the disk has so many bytes free, but not below min_bytes.
 * False: they are not free.
 */
bool ballast_release(const char *dir, uint64_t free_bytes, uint64_t min_bytes);

#endif
