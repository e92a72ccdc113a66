/*
 * partition_scan - the partitions that are named after a value of some events.
 *
 * A value is a string or number in the data or metadata, or the stream's name.
 * A name that a projection computes from those is not recognized.
 */
#ifndef STORE_PROJECTIONS_PARTITION_SCAN_H
#define STORE_PROJECTIONS_PARTITION_SCAN_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"

struct entry;
struct projection_readers;
struct store;

#define PARTITION_SCAN_MAX 1000 /* that are found */

struct found_partition {
	const char *projection; /* borrowed from the readers */
	char *name;
};

/* All zero at first. */
struct partition_scan {
	struct found_partition *found;
	size_t n;
	bool has_more;      /* a bound was reached, or reading failed */
	struct buf digests; /* private: a struct guid for each value */
};

void partition_scan_add(struct partition_scan *, const struct entry *);

/* Search the current states of those that have read the events; once. */
void partition_scan_run(
    struct partition_scan *, struct store *, const struct projection_readers *);
void partition_scan_fini(struct partition_scan *);

#endif
