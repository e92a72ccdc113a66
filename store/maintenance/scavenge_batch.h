/*
 * scavenge_batch - what one transaction of a scavenge removes.
 *
 * A plan is made without the write lock.  So the batch checks again that each
 * event is hidden, and reads it itself if the plan cannot know its size.
 *
 * Only scavenge.c uses it.
 */
#ifndef STORE_MAINTENANCE_SCAVENGE_BATCH_H
#define STORE_MAINTENANCE_SCAVENGE_BATCH_H

#include "store/maintenance/scavenge_plan.h"

/* Events and ids.  More than a commit group has, with which it takes turns. */
#define BATCH_MAX_ROWS 512

/* Of one stream: some of its victims, and then at most so many ids. */
struct batch_part {
	struct candidate *stream;
	const struct victim *victims;
	size_t nvictims, max_ids;
};

struct scavenge_batch {
	struct batch_part parts[BATCH_MAX_ROWS];
	size_t nparts;
	uint64_t revision; /* the plan's */

	/* What it did. */
	size_t parts_done; /* after an error, the next one has failed */
	uint64_t events, bytes, ids, held;
	bool used_plan; /* false: it had to read the events, which is slow */
};

/* A txn_body_f.  ERR_CORRUPT: a stream is damaged. */
enum err scavenge_batch_write(struct txn *, void *batch);

#endif
