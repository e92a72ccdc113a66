/*
 * node_status - what this node tells the others about itself.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_NODE_STATUS_H
#define CLUSTER_AGENT_MEMBERSHIP_NODE_STATUS_H

#include "cluster-agent/membership/cluster_view.h"

struct cluster_node;
struct join;

/*
 * Complete a status that has the coordinator's own findings, and give it to the
 * peers.  The view is that of the previous poll.  Its store is the join's,
 * unless it has one.
 */
void node_status_announce(Pb__NodeStatus, const struct cluster_node *,
    const struct join *, const struct cluster_view *);

#endif
