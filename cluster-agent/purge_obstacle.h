/*
 * purge_obstacle - what keeps a node from doing its work for a purge.
 */
#ifndef CLUSTER_AGENT_PURGE_OBSTACLE_H
#define CLUSTER_AGENT_PURGE_OBSTACLE_H

#include <stdint.h>

#define PURGE_OBSTACLE_SIZE 200

struct purge_obstacle {
	int64_t request;               /* at which it has failed; 0: none */
	char why[PURGE_OBSTACLE_SIZE]; /* a phrase, which names no stream */
};

#endif
