/*
 * recency_check - recency.h on a thread of its own.
 *
 * A bucket can hang for ever, as a folder on a lost mount does.  So nobody
 * joins the thread: whoever lets go of a check last frees it.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_RECENCY_CHECK_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_RECENCY_CHECK_H

#include <stdatomic.h>

#include "cluster-agent/continuous_backup/recency.h"

struct conf;

struct recency_check {
	int64_t began_ms;
	atomic_bool is_behind; /* this is known before the rest */
	atomic_bool is_done;   /* only then may the rest be read */
	enum err error;
	struct repository repository; /* with the why of that error */
	struct recency found;

	/* Private. */
	const struct conf *conf;
	atomic_int owners;
};

/* The conf and the environment must stay for the life of the process. */
struct recency_check *recency_check_begin(
    const struct conf *, struct env *, const struct recency_store *);

/* One that is not done sends no further request.  Accepts NULL inside. */
void recency_check_drop(struct recency_check **);

#endif
