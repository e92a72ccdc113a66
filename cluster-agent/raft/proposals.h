/*
 * proposals - the leader's writes, from the log to the tables.
 *
 * consensus_propose() serves the steps of store/bdb/txn.h, and tells writers
 * to pipeline while commits are slow.
 */
#ifndef CLUSTER_AGENT_RAFT_PROPOSALS_H
#define CLUSTER_AGENT_RAFT_PROPOSALS_H

#include <stdbool.h>
#include <stdint.h>

struct queued_writer;

/* All zero at the start of each term. */
struct proposals {
	bool is_proposing;      /* a writer waits for its entry */
	bool is_splitting;      /* nothing may come between its parts */
	int64_t proposed_ms;    /* when the last one stopped waiting */
	unsigned int nreaders;  /* that wait for a majority */
	int64_t asked_ms;       /* when heartbeats were last sent for them */
	unsigned int commit_ms; /* about the fastest of the recent commits */
	uint64_t timed_index;   /* the entry being timed; 0: none */
	int64_t timed_ms;       /* when it was submitted */
	struct queued_writer *last_queued; /* or NULL */
};

#endif
