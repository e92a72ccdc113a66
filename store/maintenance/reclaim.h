/*
 * reclaim - writing closed segments: from the open one, and from older ones.
 *
 * Removing or erasing an event only adds a row that readers heed.  The space
 * comes back when the segment is written anew without the event.  Closing the
 * open segment is the same work, and so is merging small neighbours.
 *
 * Each node does this for itself, in one thread, while it serves.  It needs
 * room for one segment, and each run has that kept in reserve (disk_space.h).
 * A new file is on the disk before the table of segments names it, so a crash
 * leaves at most a pending file (stray_segments.h).
 */
#ifndef STORE_MAINTENANCE_RECLAIM_H
#define STORE_MAINTENANCE_RECLAIM_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct env;
struct segment;

/* A segment is rewritten unasked once so much of it has been removed. */
#define RECLAIM_MIN_GARBAGE_PERCENT 20

#define RECLAIM_MIN_OPEN_BYTES ((uint64_t)2 << 20)

enum reclaim_scope {
	RECLAIM_FULL_SEGMENT, /* only close the open segment, if it is full */
	RECLAIM_OPEN_SEGMENT, /* or if it has RECLAIM_MIN_OPEN_BYTES */
	RECLAIM_WORTHWHILE,   /* also rewrite those with that much garbage */
	/*
	 * Afterwards no segment that the table names has what was removed or
	 * erased before the call, and the open one has only later events.
	 */
	RECLAIM_EVERYTHING
};

struct reclaim {
	enum reclaim_scope scope;
	uint64_t segment_bytes; /* when one is full; 0: by the store's size */
	bool (*proceed)(void *arg);  /* asked often; false: stop; may be NULL */
	void (*replaced)(void *arg); /* after each segment; may be NULL */
	void *arg;

	/* What it did. */
	double ratio;        /* of the closed segments' bytes, from 0 to 1 */
	uint64_t segments;   /* written */
	uint64_t damaged;    /* left as they are: see the log */
	uint64_t damaged_at; /* a position of the first of those */
	bool has_cleared;    /* it has deleted removals */

	/* Private. */
	uint64_t truncations;
	bool lacks_room;
};

/*
 * What was done stays, whatever is returned.  ERR_UNAVAILABLE: told to stop.
 * ERR_CORRUPT: the open segment is damaged.  ERR_DISK_FULL: some segment had no
 * room; the others were tried, and may have made some.  ERR_RECOVERY, ERR_BUSY,
 * ERR_NO_MEMORY, ERR_IO.
 */
enum err reclaim_run(struct env *, struct reclaim *);

/* The bytes of the blocks in all closed segments.  The errors of a read. */
enum err reclaim_count_bytes(struct env *, uint64_t *bytes);

/*
 * Name a finished file in the table, in place of the segments with its
 * positions.  ERR_RECOVERY, ERR_BUSY, ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO.
 */
enum err reclaim_install(struct env *, const struct segment *);

#endif
