/*
 * node - the consensus from within, for consensus.c, leadership.c and
 * messages.c.
 *
 * One mutex guards everything, and every function here needs it.  Times are in
 * clock_boot_ms().
 */
#ifndef CLUSTER_AGENT_RAFT_NODE_H
#define CLUSTER_AGENT_RAFT_NODE_H

#include <raft.h>
#include <stdatomic.h>

#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/lease.h"
#include "lib/mutex.h"
#include "store/process/role.h"

/* An entry's data, and about that of a message: heartbeats must get through. */
#define RAFT_NODE_PART_BYTES ((size_t)256 << 10)

/* What the leader knows about another member. */
struct follower {
	uint64_t id;
	struct promise promise;
	uint64_t sent;        /* the last entry that is on its way there */
	int64_t forgetful_ms; /* since when it denies entries it confirmed */
};

/* All zero at the start of each term, and when the node stops leading. */
struct leadership {
	uint64_t first_index; /* of its own term */
	int64_t since_ms;
	struct follower followers[CLUSTER_MAX_MEMBERS];
	uint64_t sent_commit;
	bool is_proposing;   /* a writer waits for its entry */
	bool is_splitting;   /* nothing may come between its parts */
	int64_t proposed_ms; /* when the last one stopped waiting */
	int64_t resigned_ms; /* 0: it has not */
	bool has_transferred;
	uint64_t watched; /* an index that is not applied since watched_ms */
	int64_t watched_ms;
	int64_t had_space_ms; /* on its disk, for the last time */
};

/* All zero at the start of each term. */
struct following {
	uint64_t term, leader;
	int64_t heard_ms;
	struct promise promise;
	uint64_t target; /* the leader's commit index at target_ms */
	int64_t target_ms, caught_up_ms;
	bool needs_copy, has_diverged;
};

struct consensus {
	const struct conf *conf;
	struct peers *peers;
	struct role *role;
	struct term_and_vote *state;
	struct raft_log *log;
	atomic_bool has_failed, wants_to_resign, is_leader;

	struct mutex mutex;
	pthread_cond_t tick, unflushed, committed, applicable;
	bool is_halted;
	struct raft raft;
	struct log_point snapshot; /* libraft's: all up to here is applied */
	uint64_t commit;           /* unlike libraft's, it never goes back */
	uint64_t applied, pinned;
	bool is_hurried, applier_sleeps;
	int64_t flush_began_ms; /* 0: no flush is under way */
	struct election_timeout timeout;
	int64_t promised_ms; /* it does not vote before then */
	int64_t backoff_ms;  /* nor campaign before then */
	struct consensus_advice advice;
	struct leadership leading;
	struct following following;
	enum role_kind last_role;
	uint64_t last_master, last_term;
};

/* consensus.c */

/* Give libraft an event, and do what it asks for.  Returns its error, or 0. */
int raft_node_step(struct consensus *, struct raft_event *);

/*
 * libraft asserts that entries have a batch, which it frees if it does not take
 * them.  If it does, raft_node_step() frees it.  Their data is not in it.
 */
static inline void *
raft_node_new_batch(void)
{
	return raft_malloc(1);
}

/* After steps: commit changes of members, wake waiters, publish the role. */
void raft_node_settle(struct consensus *);

/* Halt because of an error that was logged. */
void raft_node_fail(struct consensus *);

/* The uncommitted change of members, if any, is committed. */
void raft_node_commit_members(struct consensus *);

/* 0: the node does not have the entry. */
uint64_t raft_node_term_of(const struct consensus *, uint64_t index);

/* The last entry that is committed, and in this node's log on disk. */
uint64_t raft_node_applicable(const struct consensus *);

/* leadership.c */

bool leadership_is_held(const struct consensus *);

/* Whether it may propose: it leads, and has applied all earlier terms. */
bool leadership_is_ready(const struct consensus *);
int64_t leadership_lease_end(struct consensus *);
struct follower *leadership_follower(struct consensus *, uint64_t id);
void leadership_begin(struct consensus *);
void leadership_note_result(struct consensus *, const Pb__RaftMessage *);
void leadership_tick(struct consensus *);

/* Whether it has resigned, and is silent since nobody has taken over. */
bool leadership_is_mute(const struct consensus *);

/* messages.c */

void raft_messages_send(struct consensus *, const struct raft_message *);

/* Tell the followers about commits that no new entry has brought them. */
void raft_messages_send_commit(struct consensus *);

#endif
