/*
 * proposals - the leader's writes, from the log to the tables.
 */
#ifndef CLUSTER_AGENT_RAFT_PROPOSALS_H
#define CLUSTER_AGENT_RAFT_PROPOSALS_H

#include <stdbool.h>
#include <stdint.h>

/* All zero at the start of each term. */
struct proposals {
	bool is_proposing;     /* a writer waits for its entry */
	bool is_splitting;     /* nothing may come between its parts */
	int64_t proposed_ms;   /* when the last one stopped waiting */
	unsigned int nreaders; /* that wait for a majority */
};

#endif
