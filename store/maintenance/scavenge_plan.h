/*
 * scavenge_plan - which events of some streams a scavenge removes next.
 *
 * Unpacking a block costs more than all the rest of a removal.  So a plan takes
 * the age of events from their segments where it can, reads no event of a short
 * stream that loses them all, and reads the others in the order of $all.
 *
 * After a wrong clock, expired events may stand behind a live one.  The next
 * plan then resumes with them, and they leave a gap.
 *
 * Only scavenge.c uses it.
 */
#ifndef STORE_MAINTENANCE_SCAVENGE_PLAN_H
#define STORE_MAINTENANCE_SCAVENGE_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/bdb/tables/streams.h"

#define PLAN_MAX_STREAMS 2048
#define PLAN_MAX_EVENTS  (32 * PLAN_MAX_STREAMS)

struct victim {
	int64_t number;
	uint64_t position;
	int64_t
	    created;  /* ticks; until it is read, the latest that it can be */
	size_t bytes; /* of its record; 0: it has not been read */
};

/* A stream that may have something to remove. */
struct candidate {
	struct slice name;
	uint64_t id;
	int64_t first, last; /* the numbers that are still to be looked at */
	size_t mean_bytes;
	struct settings_limits limits;
	bool is_gone;       /* it or its base stream is deleted for good */
	bool has_tombstone; /* it is so itself */
	uint64_t ids;       /* that are still to be forgotten, if it is gone */
	bool is_behind;     /* first is behind an event that stays */

	/* Set by each plan. */
	struct victim
	    *victims; /* from first on, with nothing but gaps between */
	size_t nvictims;
	size_t tombstone_bytes;
	int64_t resume;  /* an expired event behind a live one; 0: none */
	bool is_over;    /* nothing after them is hidden */
	enum err damage; /* why not all could be read; else ERR_OK */
};

struct scavenge_plan {
	struct candidate streams[PLAN_MAX_STREAMS];
	size_t nstreams;
	uint64_t revision; /* of the indexes; an erasure since has changed it */
	struct victim victims[PLAN_MAX_EVENTS];
};

static inline bool
victim_is_hidden(const struct victim *v, const struct settings_limits *l)
{
	return v->number < l->first || v->created < l->oldest;
}

/* What is to stay of the stream, by its record and by the clock of now. */
enum err scavenge_plan_limits(struct txn *, const struct candidate *,
    const struct stream_record *, struct settings_limits *);

/*
 * Find the next victims of the streams, of which there is at least one.  The
 * errors of txn_run_once().
 */
enum err scavenge_plan_make(struct env *, struct scavenge_plan *);

/* Move a stream that is not over past its victims, for the next plan. */
void scavenge_plan_advance(struct candidate *);

#endif
