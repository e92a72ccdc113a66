/*
 * removed - the parked messages that were replayed or discarded one at a time.
 *
 * A stream loses events only at its start.  So those that leave the middle of a
 * parked stream are listed in its metadata, as ascending ranges of numbers,
 * until $tb has passed them: {"removed": [[5, 7], [9, 9]], "$tb": 3}.
 */
#ifndef STORE_GROUPS_PARKED_REMOVED_H
#define STORE_GROUPS_PARKED_REMOVED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "store/read/stream.h"

#define REMOVED_MAX_RANGES 1000

struct removed {
	struct stream_range visible; /* the numbers that the stream shows */
	size_t n;
	/* Within those, ascending and not adjacent.  The last is spare. */
	struct stream_range ranges[REMOVED_MAX_RANGES + 1];
};

/*
 * Parse the ranges from a stream's metadata, which may be empty.
 * Administrators can write anything there: what is no range, or out of order,
 * is ignored.
 */
void removed_parse(
    struct removed *, struct slice metadata, struct stream_range visible);

/* The lowest number, from this one on, that was not removed. */
int64_t removed_skip(const struct removed *, int64_t number);

/* How many of the visible numbers remain. */
uint64_t removed_remaining(const struct removed *);

/*
 * Remove a visible number that remains.  False: that would take more than
 * REMOVED_MAX_RANGES, and the structure must not be used any more.
 */
bool removed_add(struct removed *, int64_t number);

/* Add the metadata with these ranges and $tb; its other members are kept. */
void removed_print(struct buf *, const struct removed *, struct slice metadata);

#endif
