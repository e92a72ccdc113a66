/*
 * replication - what the leader sends to each follower, and when.
 *
 * libraft 0.22.1 counts entries in flight instead of bytes, and never lowers
 * what a follower has confirmed, although that follower's disk may have gone
 * back in time.  So its AppendEntries are not sent, and it is only told of
 * confirmations, by which it commits.
 *
 * All functions are for a leader, and need the consensus's mutex.
 */
#ifndef CLUSTER_AGENT_RAFT_REPLICATION_H
#define CLUSTER_AGENT_RAFT_REPLICATION_H

#include <stdbool.h>

#include "cluster-agent/raft/lease.h"
#include "protocol/cluster.pb-c.h"

#define REPLICATION_MAX_BATCH 32 /* entries in a message */
#define REPLICATION_WINDOW    32 /* chunks of CONSENSUS_PART_BYTES in flight */

struct consensus;

/* What the leader knows about another member. */
struct follower {
	uint64_t id;
	struct promise promise;
	uint64_t match; /* the last entry that it has, as far as is known */
	uint64_t sent;  /* the last one that is on its way there */
	int64_t sent_ms;
	bool is_probed; /* it gets no entries until it confirms `sent` */
	uint64_t rewound_to;
	int64_t rewound_ms;
	uint64_t chunks[REPLICATION_WINDOW]; /* the last entry of each */
	size_t nchunks, bytes;               /* and what was sent since */
};

/* NULL: it is no member. */
struct follower *replication_follower(struct consensus *, uint64_t id);

/*
 * Send each follower the entries that fit into its window.  One that gets none
 * gets a heartbeat, if its last message is idle_ms old.
 */
void replication_send(struct consensus *, int64_t idle_ms);

/* Take a follower's result of this term, and update its `match`. */
void replication_record(
    struct consensus *, struct follower *, const Pb__RaftMessage *);

#endif
