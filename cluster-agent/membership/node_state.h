/*
 * node_state - where a node stands with its cluster, and where it can go next.
 *
 * coordinator.c moves it along.  Whether a member leads is Raft's business.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_NODE_STATE_H
#define CLUSTER_AGENT_MEMBERSHIP_NODE_STATE_H

#include <stdbool.h>

/* The numbers are in each status: only add to the end. */
enum node_state {
	NODE_STARTING = 1, /* a member at a new address listens for its twin */
	NODE_WAITING,      /* to found a cluster, or to be admitted */
	NODE_OWN_EVENTS,   /* it cannot join without giving up events */
	NODE_COPYING,      /* the leader's store */
	NODE_CATCHING_UP,  /* a member whose workers are not let in yet */
	NODE_SERVING,
	NODE_REMOVED,
	NODE_DISPLACED, /* another cluster serves in the place of its own */
	NODE_RESTARTING /* which puts the workers out, and frees the files */
};

bool node_state_may_become(enum node_state from, enum node_state to);

const char *node_state_name(enum node_state);

#endif
