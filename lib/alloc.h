/*
 * alloc - small allocations that nobody has to check.
 *
 * When memory is out they have a reserve of 1 MiB; when that is used up as well
 * the process ends.  For sizes that input decides, use malloc and ERR_NO_MEMORY
 * instead.
 */
#ifndef LIB_ALLOC_H
#define LIB_ALLOC_H

#include <stddef.h>

/*
 * When a program begins, before it has threads: have large blocks go back to
 * the system when they are freed.  By itself glibc keeps up to 64 MiB for each
 * of many threads, for good, once it has been asked for such blocks.
 */
void alloc_prepare(void);

/*
 * Give back what is free between blocks that are in use: glibc does not by
 * itself.  Takes milliseconds, in which other threads may wait for memory.
 */
void alloc_give_back(void);

/* How often a server calls it, or each arena would stay at its own peak. */
#define ALLOC_GIVE_BACK_MS 60000

/* Like malloc, calloc, realloc, strdup and strndup; never NULL. */
void *xmalloc(size_t);
void *xcalloc(size_t n, size_t size);
void *xrealloc(void *, size_t);
char *xstrdup(const char *);
char *xstrndup(const char *, size_t);

/* Like asprintf(3); the caller frees it. */
char *xasprintf(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

#endif
