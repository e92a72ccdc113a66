/*
 * cluster_node - what the agent's threads in a cluster share.
 *
 * It is never freed.  Those threads use the tables through the store's gate.
 */
#ifndef CLUSTER_AGENT_CLUSTER_NODE_H
#define CLUSTER_AGENT_CLUSTER_NODE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "cluster-agent/membership/shared_settings.h"
#include "cluster-agent/purge_obstacle.h"

struct cluster_node {
	const struct conf *conf;
	struct shared_settings settings; /* as they were at its start */
	struct store *store;
	struct keeper *keeper;
	struct peers *peers;
	/* NULL until the node is a member and has the cluster's store. */
	struct consensus *_Atomic consensus;
	_Atomic uint64_t id, cluster_id; /* as announced; 0: no member */
	_Atomic int32_t priority;
	/* The last entry in the latest copy, and how long to keep the rest. */
	_Atomic uint64_t copied_index;
	_Atomic int64_t copy_kept_ms; /* in clock_mono_ms() */
	_Atomic uint64_t log_first;   /* the first entry in the log's files */
	/* A purge wants the entries up to this one gone, and since when. */
	_Atomic uint64_t drop_index;
	_Atomic int64_t drop_ms; /* in clock_mono_ms() */
	_Atomic int64_t purged;  /* see cluster_note_purged() */
	pthread_mutex_t obstacle_mutex;
	struct purge_obstacle obstacle; /* see cluster_note_obstacle() */
	atomic_bool has_partial_copy, has_events_in_doubt;
	/* Polls that the coordinator has begun.  A hung disk stops it. */
	atomic_ullong polls;
	atomic_bool is_election_stuck; /* although a majority is up */
	atomic_bool wants_rebuild, wants_rejoin;
	_Atomic uint64_t rebuild_replaces; /* a cluster, if it is forced */
	atomic_bool has_failed;            /* the agent has to restart */
};

static inline bool
cluster_node_drops_log(const struct cluster_node *node)
{
	return node->drop_index != 0 && node->log_first <= node->drop_index;
}

/* No purge counts while a partial copy or events in doubt may hold the data. */
static inline int64_t
cluster_node_purged(const struct cluster_node *node)
{
	return node->has_partial_copy || node->has_events_in_doubt
		   ? 0
		   : node->purged;
}

static inline struct purge_obstacle
cluster_node_obstacle(struct cluster_node *node)
{
	struct purge_obstacle copy;

	pthread_mutex_lock(&node->obstacle_mutex);
	copy = node->obstacle;
	pthread_mutex_unlock(&node->obstacle_mutex);
	return copy;
}

#endif
