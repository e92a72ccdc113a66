/*
 * own_status - what this node tells the others about itself, and what it tells
 * its own consensus about them.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_OWN_STATUS_H
#define CLUSTER_AGENT_MEMBERSHIP_OWN_STATUS_H

#include <stdbool.h>

#include "cluster-agent/raft/consensus.h"

struct cluster_node;
struct join;

/* Send this node's status; the view is that of the previous poll. */
void own_status_announce(const struct cluster_node *, const struct join *,
    const struct cluster_view *, bool is_disk_full);

/* For a member: all of the advice but whether it serves. */
struct consensus_advice own_status_advice(const struct cluster_view *);

#endif
