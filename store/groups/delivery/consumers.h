/*
 * consumers - joining a group, fetching its messages, and leaving it.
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

struct open_group;

enum consumer_state {
	CONSUMER_JOINED,
	CONSUMER_EVICTED, /* it may join again */
	CONSUMER_DROPPED  /* the group was changed, or recreated */
};

/* A task's consumer.  Over HTTP it has only a profile, without a token. */
struct task_consumer {
	struct consumer_profile profile;
	uint32_t buffer; /* 1 to CONSUMER_MAX_BUFFER */

	/* TASK_JOIN sets these three, and later tasks bring them along. */
	uint32_t slot;
	int64_t created, changes; /* as the group had them */

	/*
	 * sequence grows with each task, and received is that of the last one
	 * whose messages arrived.  So the group reclaims a delivery that got
	 * lost, and ignores a task that was overtaken.
	 */
	int64_t sequence, received;
	struct slice acks; /* see ack.h; they are applied first */

	/* The outcome. */
	enum consumer_state state;
	uint32_t in_flight; /* its messages in flight */
	bool wants_timings; /* the group has extra statistics */
};

/*
 * TASK_JOIN.  ERR_GROUP_FULL, unless the consumer is signed in and can take the
 * slot of one that is not.
 */
enum err consumers_join(struct open_group *);

/* TASK_FETCH. */
enum err consumers_fetch(struct open_group *);

/* Whether the task's consumer gets bare links and tombstones: see feed.h. */
bool consumers_want_links(const struct open_group *);

/* TASK_LEAVE, TASK_EVICT. */
enum err consumers_leave(struct open_group *);

/* Drop all of them.  The caller reclaims their messages. */
enum err consumers_drop(struct open_group *);

#endif
