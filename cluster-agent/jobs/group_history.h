/*
 * group_history - the recent deliveries and backlog of each consumer group.
 *
 * A job samples this node's tables, so a replica has a history too.  The
 * samples are kept in memory only, 9 KB for each group.  Groups beyond the
 * first GROUP_HISTORY_GROUPS of status_read() have none.
 */
#ifndef CLUSTER_AGENT_JOBS_GROUP_HISTORY_H
#define CLUSTER_AGENT_JOBS_GROUP_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

#define GROUP_HISTORY_STEP_MS 10000
#define GROUP_HISTORY_SAMPLES 361 /* an hour, with both ends */
#define GROUP_HISTORY_GROUPS  1000

struct background_job;
struct group_history;
struct store;

struct group_sample {
	int64_t at_ms;      /* since 1970 */
	uint64_t delivered; /* ever, including redeliveries */
	uint64_t backlog;   /* including the messages in flight */
};

/* The store must stay. */
struct group_history *group_history_new(struct store *);
void group_history_free(struct group_history **);

/* Sample all groups.  The job's argument is the history. */
enum err group_history_step(struct background_job *);

/*
 * Copy a group's samples, oldest first, and return how many there are.  Those
 * from before its creation belong to a deleted group of the same name.  Never
 * waits for the store.
 */
size_t group_history_read(struct group_history *, struct slice stream,
    struct slice name, struct group_sample samples[GROUP_HISTORY_SAMPLES]);

#endif
