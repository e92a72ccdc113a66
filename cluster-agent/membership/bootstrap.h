/*
 * bootstrap - which node starts a cluster, and whose store may be replaced.
 *
 * Nodes that belong to no cluster wait until they hear enough of each other.
 * The one with the best store bootstraps a cluster in which it is the only
 * voter, and admits the others.  That cluster takes no write before a majority
 * of the nodes votes in it.  A node is in one cluster at a time, so if two were
 * bootstrapped, only one gets that far; the members of the other give it up.
 *
 * Empty nodes cannot know of a node that they have never heard, so a majority
 * of them bootstraps too.  They give that cluster up when a node with data
 * comes, unless it has been written to: then a person must choose.  An empty
 * node that has once heard of data waits for it, even after a restart.
 *
 * A node on KurrentDB's folder ranks by that log, before it has moved it in: by
 * the last epoch and then by length, as in KurrentDB's elections.  Only the
 * best of a majority of the logs is sure to have all that was acknowledged, so
 * with fewer logs than that, all nodes must be heard.
 *
 * These are only decisions, made from a cluster view; join.h executes them.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_BOOTSTRAP_H
#define CLUSTER_AGENT_MEMBERSHIP_BOOTSTRAP_H

#include <stdbool.h>

#include "cluster-agent/membership/cluster_view.h"

#define BOOTSTRAP_ID_SIZE 17 /* a cluster's id as text, with the NUL */

struct conf_cluster;

void bootstrap_print_id(char out[BOOTSTRAP_ID_SIZE], uint64_t cluster);

/* Whether a cluster began with a store of the other one. */
bool bootstrap_descends_from(const Pb__Cluster *, uint64_t ancestor);

/* Whether a node that is heard has more than a new installation. */
bool bootstrap_hears_of_data(const struct cluster_view *);

/* Above 0: the first store is the better one.  0: neither is. */
int bootstrap_compare(const Pb__StoreVersion *, const Pb__StoreVersion *);

/*
 * The node with the best store; if that is a tie, the first in "nodes".  A
 * restore to an earlier moment beats any other.
 */
const Pb__NodeStatus *bootstrap_best(const struct cluster_view *);

/*
 * Whether two stores have the same rows.  Two lone stores may have the same id
 * and as many events, and differ.  So one counts as equal only to copies made
 * since it became a cluster's origin, when commit is set to that cluster's id.
 */
bool bootstrap_is_equal(const Pb__StoreVersion *, const Pb__StoreVersion *);

/* Whether the cluster's store seems to have all of this one: see ancestry.h. */
bool bootstrap_may_replace(const Pb__StoreVersion *, const Pb__Cluster *);

enum bootstrap_step {
	BOOTSTRAP_JOIN, /* the leader has admitted this node */
	BOOTSTRAP_NOW,  /* all nodes are there, and this one is the best */
	BOOTSTRAP_SOON, /* likewise a majority: the rest may come yet */
	/* Reasons to wait. */
	BOOTSTRAP_TOO_FEW,
	BOOTSTRAP_NOT_BEST,
	BOOTSTRAP_NO_LEADER,
	BOOTSTRAP_NO_DATA, /* a node that had some is no longer heard */
	BOOTSTRAP_NOT_ADMITTED,
	BOOTSTRAP_OWN_EVENTS
};

/* For a node without a cluster.  *leader is set if it has to do with one. */
enum bootstrap_step bootstrap_decide(const struct cluster_view *,
    const struct conf_cluster *, const Pb__NodeStatus **leader);

/* Whether this node's KurrentDB log is heard from a majority of the voters. */
bool bootstrap_has_log_quorum(
    const struct cluster_view *, const struct conf_cluster *);

/* Whether a node has KurrentDB's log, or a cluster that began with one. */
bool bootstrap_hears_of_move(
    const struct cluster_view *, const struct conf_cluster *);

/* Whether all nodes are heard, and empty: only a backup can have the events. */
bool bootstrap_has_lost_all(
    const struct cluster_view *, const struct conf_cluster *);

/* Another node that waits with a restore to an earlier moment, or NULL. */
const Pb__NodeStatus *bootstrap_find_rewound(const struct cluster_view *);

/* How many voters a cluster bootstrapped now needs for its first write. */
unsigned int bootstrap_voters_needed(
    const struct cluster_view *, const struct conf_cluster *);

/*
 * For a member: a node for which to give up this cluster, or NULL.  That may
 * only be done while the log has no write set that the tables lack.
 */
const Pb__NodeStatus *bootstrap_find_rival(
    const struct cluster_view *, const struct conf_cluster *);

/* For a member: a node of a cluster that was rebuilt from this one, or NULL. */
const Pb__NodeStatus *bootstrap_find_successor(const struct cluster_view *);

/* A node of a cluster that was forced in place of this store's, or NULL. */
const Pb__NodeStatus *bootstrap_find_replacement(const struct cluster_view *);

/* A member of another cluster than this store's, its master if any, or NULL. */
const Pb__NodeStatus *bootstrap_find_other_cluster(const struct cluster_view *);

/*
 * The master of a fork of this member's cluster, or NULL.  Snapshots can bring
 * back an old list of members, whose majority goes on without the others.
 */
const Pb__NodeStatus *bootstrap_find_fork(const struct cluster_view *);

#endif
