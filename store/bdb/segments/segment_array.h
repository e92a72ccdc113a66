/*
 * segment_array - descriptions of segments, such as those that a folder has.
 */
#ifndef STORE_BDB_SEGMENTS_SEGMENT_ARRAY_H
#define STORE_BDB_SEGMENTS_SEGMENT_ARRAY_H

#include <stddef.h>

#include "store/bdb/segments/segment_file.h"

/* All zero at first. */
struct segment_array {
	struct segment *items;
	size_t n, capacity;
};

void segment_array_add(struct segment_array *, const struct segment *);

/*
 * Add the segments in a folder, and sort all by their first positions.  They
 * may overlap.  A file without a valid header is left out.  ERR_IO,
 * ERR_NO_MEMORY: others may be missing too.
 */
enum err segment_array_scan(struct segment_array *, const char *dir);

/* It is empty afterwards, and can be used again. */
void segment_array_fini(struct segment_array *);

/* Whether both have the same range and records, whatever their blocks. */
bool segment_is_equivalent(const struct segment *, const struct segment *);

#endif
