/*
 * progress - how far each member has got, as its statuses tell.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_PROGRESS_H
#define CLUSTER_AGENT_MEMBERSHIP_PROGRESS_H

#include "cluster-agent/membership/cluster_view.h"

#define PROGRESS_STALL_MS 10000

/* All zero at first. */
struct progress {
	struct member_progress {
		uint64_t id, applied;
		int64_t moved_ms; /* when it last got further, or did not lag */
		bool is_stalled;
	} members[CLUSTER_MAX_MEMBERS];
	/* The first entry that a member may lack, and one that is not away. */
	uint64_t needed, needed_nearby;
	uint64_t caught_up; /* `needed` if all have caught up, or else 0 */
	bool has_stalled;   /* a member other than this node */
};

/* Update it from a member's view.  A member that begins to stall is logged. */
void progress_update(struct progress *, const struct cluster_view *);

#endif
