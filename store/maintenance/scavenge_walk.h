/*
 * scavenge_walk - the streams that a scavenge looks at.
 *
 * Where that is faster than to scan them all, these are only the ones that are
 * listed (store/bdb/tables/scavenge_list.h), and those of the categories
 * that have limits.
 *
 * Only scavenge.c uses it.
 */
#ifndef STORE_MAINTENANCE_SCAVENGE_WALK_H
#define STORE_MAINTENANCE_SCAVENGE_WALK_H

#include "store/bdb/tables/streams.h"

/* A store with fewer is always scanned. */
#define WALK_MIN_STREAMS 4096

struct scavenge_walk {
	/* The caller sets these, and zeroes the rest. */
	tbl_streams_each_f *each;
	void *arg;
	bool visits_all;

	uint64_t expected; /* streams; it may turn out to be fewer */

	/* Private. */
	struct buf ids, prefixes; /* each prefix ends with a NUL */
	size_t ids_at, prefixes_at;
	char last[STREAM_MAX_META_NAME]; /* visited under the current prefix */
	size_t last_len;
};

/* A txn_body_f.  ERR_NO_MEMORY.  Call scavenge_walk_fini() in any case. */
enum err scavenge_walk_begin(struct txn *, void *walk);

/*
 * Visit the remaining streams; one may come twice.  An error of the callback is
 * returned, and the next call begins with that stream.  ERR_CORRUPT.
 */
enum err scavenge_walk_continue(struct txn *, struct scavenge_walk *);

void scavenge_walk_fini(struct scavenge_walk *);

#endif
