/*
 * consumers - joining a group, taking its messages, and leaving it.
 *
 * A group's connected consumers are in the store, so every worker and every
 * future master knows them.  store/process/group_sweep.h evicts those that
 * could not say that they were leaving.
 */
#ifndef STORE_GROUPS_DELIVERY_CONSUMERS_H
#define STORE_GROUPS_DELIVERY_CONSUMERS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/consumers.h"

struct handling;

enum consumer_state {
	CONSUMER_SEATED,
	CONSUMER_EVICTED, /* it may join again */
	CONSUMER_DROPPED  /* the group was changed, or made anew */
};

/* The consumer of a task.  A fetcher has only a profile, without a token. */
struct task_consumer {
	struct consumer_profile profile;
	uint32_t buffer; /* 1 to SEAT_MOST_BUFFER */

	/* TASK_JOIN sets these three, and later tasks bring them along. */
	uint32_t seat;
	int64_t made, changes; /* as the group had them */

	/*
	 * sequence grows with each task, and received is that of the last one
	 * whose messages arrived.  So the group takes back a delivery that got
	 * lost, and ignores a task that was overtaken.
	 */
	int64_t sequence, received;
	struct slice answers; /* see ack.h; they are carried out first */

	/* What came of it. */
	enum consumer_state state;
	uint32_t out;       /* its messages in flight */
	bool wants_timings; /* the group has extra statistics */
};

/*
 * TASK_JOIN.  ERR_GROUP_FULL, unless the consumer is signed in and can take the
 * seat of one that is not.
 */
enum err consumers_join(struct handling *);

/* TASK_TAKE. */
enum err consumers_take(struct handling *);

/* Whether the task's consumer gets bare links and tombstones: see
 * store/groups/feed.h. */
bool consumers_want_links(const struct handling *);

/* TASK_LEAVE, TASK_EVICT. */
enum err consumers_leave(struct handling *);

/* Drop all of them.  The caller takes their messages back. */
enum err consumers_drop(struct handling *);

#endif
