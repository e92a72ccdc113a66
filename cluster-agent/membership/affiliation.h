/*
 * affiliation - which of the nodes that are heard have to do with this one.
 *
 * Knowing the secret does not make a node one of ours: clusters share secrets,
 * and inherit each other's addresses.  A member goes by its cluster's id.  A
 * node that has none goes by its settings: whether they lead to the other node,
 * and whether the two nodes' settings name the same seeds.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_AFFILIATION_H
#define CLUSTER_AGENT_MEMBERSHIP_AFFILIATION_H

#include "cluster-agent/membership/cluster_view.h"

/* The cluster that a node belongs to, or would join.  0: none. */
uint64_t affiliation_of(const Pb__NodeStatus *);

/* Whether a node's seeds, or its other "nodes", have exactly this address. */
bool affiliation_has_seed(const Pb__NodeStatus *, const char *address);

/* Move the nodes of foreign clusters out of a view that is complete. */
void affiliation_filter(struct cluster_view *);

/*
 * For a node without a cluster: whether it may choose this one yet.  If the
 * settings fit only in part, a better fit gets a moment to be heard.
 */
bool affiliation_may_choose(const struct cluster_view *, uint64_t cluster);

/*
 * Whether two members run on copies of one cluster's folders, which have
 * settled at different addresses.  All their ids are the same, so they must not
 * hear each other at all.
 */
bool affiliation_is_cloned_cluster(
    const Pb__NodeStatus *self, const Pb__NodeStatus *);

#endif
