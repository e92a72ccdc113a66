/*
 * start_scene - what start_gate.h needs to know of a cluster's other nodes.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_START_SCENE_H
#define CLUSTER_AGENT_MEMBERSHIP_START_SCENE_H

#include "cluster-agent/continuous_backup/start_gate.h"
#include "cluster-agent/membership/cluster_view.h"

struct join;

/* As what a node asks. */
enum start_part {
	START_PART_FOUNDER,       /* it hears all nodes */
	START_PART_EARLY_FOUNDER, /* only a majority */
	START_PART_REBUILDER,     /* a person has given the missing ones up */
	START_PART_LEADER,        /* it has applied all that is committed */
	START_PART_FOLLOWER
};

/* It borrows from the view. */
struct start_scene start_scene_make(
    const struct cluster_view *, const struct join *, enum start_part);

/* For a member: the voters that are heard, and follow no later leader. */
unsigned int start_scene_count_voters(const struct cluster_view *);

#endif
