/*
 * observer - what is true of a run, although no node can know it.
 *
 * It watches libraft's steps and the clients, and changes nothing.
 */
#ifndef TESTS_SIMULATION_OBSERVER_H
#define TESTS_SIMULATION_OBSERVER_H

#include "cluster-agent/raft/core.h"
#include "tests/simulation/history.h"
#include "tests/simulation/node/node.h"

#define MAX_TERMS 4096

/* What a member has had on its disk, and may have told others. */
struct persistent_state {
	uint64_t term, vote;
	uint64_t last_index;
};

struct voters {
	uint64_t ids[CLUSTER_MAX_MEMBERS];
	size_t n;
};

/* The nodes that share a cluster's id.  Founding or rebuilding makes a new one.
 */
struct raft_group {
	uint64_t id;
	enum duty duty;                   /* of its founder */
	const struct write *acknowledged; /* the last write that was */
	uint64_t leaders[MAX_TERMS];      /* by term; 0: none */
	/* Those of its last leader, before and after the latest change. */
	struct voters committed, latest;
	bool was_replaced; /* by force, which also holds for its snapshots */
	bool is_active; /* a live node was a member since the cluster was whole
			 */
	/*
	 * A member has come back on an older copy of its disk.  Raft guarantees
	 * nothing then, until the cluster is whole again.
	 */
	bool went_back_in_time;
};

/* What has happened since the cluster was last whole. */
struct incidents {
	bool went_back_in_time; /* in any live group */
	bool was_overruled;     /* by rebuild-cluster or rejoin */
	bool has_old_store; /* a live node got a snapshot, clone or backup */
	bool was_founded;
	bool has_lost_disk; /* or damaged one, or lent an address to a drill */
};
extern struct incidents incidents;

void observer_after_step(const struct node *);
void observer_acknowledge(const struct node *, struct write *);

/* The members that have run on this disk may have lost entries or a vote. */
void observer_note_damage(const struct disk *);

/*
 * Whether each active group has a majority that is live with all its data.
 * Until the cluster is whole for the first time, any one disk may have had the
 * only store, and the others wait for it.
 */
bool observer_majority_survives(void);

/* All live nodes serve this master's history: the excuses end. */
void observer_note_whole(const struct node *master);

#endif
