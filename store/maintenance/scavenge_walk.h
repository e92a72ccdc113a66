/*
 * scavenge_walk - the streams that a scavenge looks at.
 *
 * First come the listed ones (store/bdb/tables/scavenge_list.h), by their ids.
 * That is the order of their rows of positions, and about that of their events
 * and so of the removals: a transaction changes few pages.  Then the categories
 * that have limits are scanned by name, or all other streams if that is asked.
 *
 * It takes a bit of memory for each stream.
 *
 * Only scavenge.c uses it.
 */
#ifndef STORE_MAINTENANCE_SCAVENGE_WALK_H
#define STORE_MAINTENANCE_SCAVENGE_WALK_H

#include "store/bdb/tables/streams.h"

/* A store with fewer is only scanned. */
#define WALK_MIN_STREAMS 4096

struct scavenge_walk {
	/* The caller sets these, and zeroes the rest. */
	tbl_streams_each_f *each;
	void *arg;
	bool visits_all;

	/* Private. */
	uint64_t *listed; /* a bit for each id below id_end */
	uint64_t id_end, nlisted;
	uint64_t noted;      /* the last id whose bit is set */
	bool has_list;       /* no more of it is to be read */
	uint64_t next_id;    /* to visit, if it is listed */
	size_t rows;         /* read in this snapshot, and not visited */
	struct buf prefixes; /* each ends with a NUL */
	size_t prefixes_at;
	char last[STREAM_MAX_META_NAME]; /* visited under the current prefix */
	size_t last_len;
};

/* A txn_body_f.  ERR_NO_MEMORY.  Call scavenge_walk_fini() in any case. */
enum err scavenge_walk_begin(struct txn *, void *walk);

/*
 * Visit the remaining streams.  An error of the callback is returned, and the
 * next call begins with that stream.  ERR_TOO_LARGE: enough for one snapshot;
 * call it again.  ERR_CORRUPT, ERR_NO_MEMORY.
 */
enum err scavenge_walk_continue(struct txn *, struct scavenge_walk *);

/* How many streams it visits in all; it may turn out to be fewer. */
uint64_t scavenge_walk_expected(const struct scavenge_walk *);

void scavenge_walk_fini(struct scavenge_walk *);

#endif
