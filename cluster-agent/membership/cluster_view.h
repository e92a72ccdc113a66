/*
 * cluster_view - a snapshot of the status that each node last reported.
 *
 * The bootstrap, changes of members and the operator's commands all decide by a
 * view.  It may be out of date: whatever must be exact is checked by Raft.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_CLUSTER_VIEW_H
#define CLUSTER_AGENT_MEMBERSHIP_CLUSTER_VIEW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/slice.h"
#include "protocol/cluster.pb-c.h"
#include "store/process/role.h"

#define CLUSTER_MAX_NODES   64
#define CLUSTER_MAX_MEMBERS 16   /* voters, and replicas that do not vote */
#define CLUSTER_SILENT_MS   1000 /* an older status says nothing about now */

struct known_node {
	Pb__NodeStatus *status;
	int64_t age_ms;
	bool is_seed; /* one of this node's seeds has led to it */
};

struct cluster_view {
	/* This node first, then those that are heard, then the rest. */
	struct known_node nodes[CLUSTER_MAX_NODES + 1];
	size_t n, nheard;
	Pb__NodeStatus *foreign[CLUSTER_MAX_NODES]; /* see affiliation.h */
	size_t nforeign;
	int64_t uptime_ms; /* for so long this node has been listening */
};

/*
 * Read a status and check it; the caller frees it with
 * cluster_view_free_status(). NULL: it is malformed.
 */
Pb__NodeStatus *cluster_view_read_status(struct slice);
void cluster_view_free_status(Pb__NodeStatus *);

/* What a node understands.  A later release counts as RELEASE_CURRENT. */
enum release cluster_view_release(const Pb__NodeStatus *);

/* Whether a cluster is well-formed. */
bool cluster_view_is_cluster(const Pb__Cluster *);

/* Add a node, which the view takes over; this node first. */
struct known_node *cluster_view_add(
    struct cluster_view *, Pb__NodeStatus *, int64_t age_ms);
void cluster_view_fini(struct cluster_view *);

/* All that follow return what is borrowed from the view, or NULL. */

static inline const Pb__NodeStatus *
cluster_view_self(const struct cluster_view *s)
{
	return s->nodes[0].status;
}

/* The node with this id, or at this address, if it is heard. */
const Pb__NodeStatus *cluster_view_find(
    const struct cluster_view *, uint64_t id);
const Pb__NodeStatus *cluster_view_find_at(
    const struct cluster_view *, const char *listen);

/* The leader with the highest term, of a cluster or with 0 of any. */
const Pb__NodeStatus *cluster_view_leader(
    const struct cluster_view *, uint64_t cluster);

/* A cluster's member with this id, or at this address. */
const Pb__ClusterMember *cluster_view_member(const Pb__Cluster *, uint64_t id);
const Pb__ClusterMember *cluster_view_member_at(
    const Pb__Cluster *, const char *);

/* Whether a majority of the voters is heard, if one member is left out. */
bool cluster_view_has_majority(
    const struct cluster_view *, const Pb__Cluster *, uint64_t without);

/* The same by any node's list of members, in a cluster that has formed. */
bool cluster_view_has_any_majority(const struct cluster_view *);

/* How long a node has not been heard, as far as this one knows. */
int64_t cluster_view_silence_ms(const struct cluster_view *, uint64_t id);

/* Add a message to a buf, which remembers if memory runs out. */
void cluster_view_pack(struct buf *, const ProtobufCMessage *);

#endif
