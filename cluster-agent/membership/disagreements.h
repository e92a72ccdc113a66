/*
 * disagreements - where other nodes do not fit this one: in their release,
 * their settings, their list of nodes, their secret, or their address.
 *
 * A setting that differs keeps no node from serving, because it can only be
 * changed one node at a time.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_DISAGREEMENTS_H
#define CLUSTER_AGENT_MEMBERSHIP_DISAGREEMENTS_H

#include <stdbool.h>

#include "cluster-agent/membership/cluster_view.h"

struct cluster_node;
struct peers;
struct problems;

/* Add a problem for each, whose cause names the other node. */
void disagreements_report(struct problems *, const struct cluster_node *,
    const struct cluster_view *);

/* Whether this node hears its leader, but cannot pass writes on to it. */
bool disagreements_block_writes(struct peers *, const struct cluster_view *);

#endif
