/*
 * external_sort - more records than fit in memory, in the order of memcmp().
 *
 * Sorted runs go to a temporary file without a name, and are merged in one
 * pass.  Errors are ERR_NO_MEMORY, ERR_DISK_FULL and ERR_IO; after one, only
 * external_sort_free() may be called.
 */
#ifndef LIB_FILES_EXTERNAL_SORT_H
#define LIB_FILES_EXTERNAL_SORT_H

#include <stddef.h>

#include "lib/buf.h"
#include "lib/err.h"

struct external_sort;

/*
 * The file is made in dir, which is borrowed, once a run is full.  Merging
 * takes the memory of a run, but at least that of 256 records for each run.
 */
struct external_sort *external_sort_new(
    const char *dir, size_t record_bytes, size_t records_per_run);

/* Copy a record.  Not after the first read. */
enum err external_sort_add(struct external_sort *, const void *record);

/* Replace the contents of a buf by the next max records, or all that are left.
 */
enum err external_sort_read(struct external_sort *, struct buf *, size_t max);

/* Accepts NULL inside. */
void external_sort_free(struct external_sort **);

#endif
