/*
 * lifespan - whether a folder is gone when its process or container ends.
 */
#ifndef LIB_FILES_LIFESPAN_H
#define LIB_FILES_LIFESPAN_H

/*
 * Why a folder would be lost while the data folder stays: a static phrase that
 * follows "is", as in "in memory".  NULL: it would not, or nobody can tell.
 * Both are seen as this process sees them, and one that does not exist is
 * judged by the nearest folder above it.  The first may be NULL, or a URL.
 */
const char *lifespan_shortfall(const char *folder, const char *data);

#endif
