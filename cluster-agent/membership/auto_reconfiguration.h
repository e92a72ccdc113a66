/*
 * auto_reconfiguration - the changes of members that the leader makes by
 * itself.
 *
 * It admits a waiting node that rill.json expects, or that has a member's
 * address; removes the member whose address another one has taken; gives a vote
 * to a member that has caught up; and records new addresses.  One change at a
 * time.
 *
 * "gossip_seeds" are for containers, whose addresses change and are reused.
 * There a waiting node also replaces a member that is gone, at any address: it
 * is added, and that member is removed when the new one has caught up.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_AUTO_RECONFIGURATION_H
#define CLUSTER_AGENT_MEMBERSHIP_AUTO_RECONFIGURATION_H

#include <stdbool.h>

#include "cluster-agent/membership/cluster_view.h"

#define RECONFIGURATION_GONE_MS 5000 /* of silence */

struct cluster_node;
struct conf_cluster;

struct member_change {
	Pb__ClusterMember member; /* its text is borrowed from the view */
	bool is_removed;
};

/* The next change that a leader's view calls for.  False: none. */
bool reconfiguration_plan(const struct cluster_view *,
    const struct conf_cluster *, struct member_change *);

/* Whether it has the maximum of voters: further members do not vote. */
bool reconfiguration_is_full(const Pb__Cluster *);

/* The change that adds a node. */
struct member_change reconfiguration_add(const Pb__NodeStatus *, bool may_vote);

/*
 * Begin a change that was decided by the view.  A leader does not take its own
 * vote away: it resigns, and leaves that to the next.  Returns whether it
 * began.
 */
bool reconfiguration_begin(struct cluster_node *, const struct cluster_view *,
    const struct member_change *);

#endif
