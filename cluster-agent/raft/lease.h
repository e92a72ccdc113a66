/*
 * lease - how long a leader may answer reads without asking the other nodes,
 * and how long an election timeout the cluster needs.
 *
 * Each of the leader's messages carries the time when it was sent and an
 * election timeout.  A follower promises not to vote for that long, and repeats
 * both in its results.  So no other node can be elected before the promises of
 * a majority expire, and the lease ends a little earlier.  Clocks need not
 * agree, only run at about the same speed.
 *
 * Only arithmetic; times are in clock_boot_ms().
 */
#ifndef CLUSTER_AGENT_RAFT_LEASE_H
#define CLUSTER_AGENT_RAFT_LEASE_H

#include <stddef.h>
#include <stdint.h>

/* What a follower has repeated.  All zero: nothing. */
struct promise {
	int64_t sent_ms, timeout_ms;
};

/* Until when the leader may rely on a promise. */
int64_t lease_promise_end(struct promise);

/*
 * The latest time that a majority has reached, if the leader always has.  The n
 * times are those of the other voters, and get sorted.  INT64_MAX without any.
 */
int64_t lease_majority(int64_t *times, size_t n);

/*
 * A short timeout makes a failover fast.  On a slow machine or network it would
 * expire again and again, so it grows with the delays that are seen, and
 * shrinks when there were none for a while.
 */
struct election_timeout {
	int64_t heartbeat_ms; /* the setting */
	int64_t ms;
	int64_t shrink_ms; /* when it may shrink */
	int64_t grow_ms;   /* and grow again */
};

/* It begins as after a small delay: a node that has just started is slow. */
struct election_timeout lease_first_timeout(int64_t heartbeat_ms, int64_t now);

int64_t lease_max_timeout(const struct election_timeout *);

/*
 * A majority took delay_ms to confirm the leader.  One long delay may have been
 * a pause, so the timeout grows in steps, each of which has to prove too short.
 */
void lease_record_delay(
    struct election_timeout *, int64_t delay_ms, int64_t now);

/* Take over the leader's timeout, as far as it is within this node's bounds. */
void lease_adopt_timeout(struct election_timeout *, int64_t ms, int64_t now);

#endif
