/*
 * core - the state that the files behind consensus.h share.
 */
#ifndef CLUSTER_AGENT_RAFT_CORE_H
#define CLUSTER_AGENT_RAFT_CORE_H

#include <raft.h>
#include <stdatomic.h>

#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/lease.h"
#include "cluster-agent/raft/proposals.h"
#include "cluster-agent/raft/replication.h"
#include "lib/mutex.h"
#include "store/process/role.h"

/* All zero at the start of each term, and when the node stops leading. */
struct leadership {
	uint64_t first_index; /* of its own term */
	uint32_t nonce;       /* in the digests of its entries; never 0 */
	int64_t since_ms;
	struct follower followers[CLUSTER_MAX_MEMBERS];
	uint64_t sent_commit;
	struct proposals proposals;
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
	bool needs_copy;
	bool is_verified; /* the leader has all that is committed here */
};

/*
 * One mutex guards everything.  The exported functions and the threads take it,
 * and the others need it.  Times are in clock_boot_ms().
 */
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
	const Pb__RaftMessage *received; /* while libraft takes its entries */
	/* The node whose history last contradicted this one's, and when. */
	uint64_t contradicted_by;
	int64_t contradicted_ms;
	enum role_kind last_role;
	uint64_t last_master, last_term;
};

/* Its term is 0 if the node does not have the entry. */
struct log_point core_point(const struct consensus *, uint64_t index);

/* Halt because of an error that was logged. */
void core_fail(struct consensus *c);

/* The last entry that is committed, and in this node's log on disk. */
uint64_t core_last_applicable(const struct consensus *c);

bool core_leads(const struct consensus *c);

/* It leads, and has applied all earlier terms. */
bool core_may_propose(const struct consensus *c);

Pb__RaftMessage core_begin_message(
    const struct consensus *, uint64_t to, enum raft_message_type);

/* The last entry that a follower is known to have. */
uint64_t core_match(const struct consensus *c, uint64_t id);

bool core_is_other_voter(
    const struct consensus *c, const struct raft_server *s);

const struct raft_server *core_find_server(
    const struct consensus *c, uint64_t id);

int64_t core_lease_end(struct consensus *c);

void core_publish_role(struct consensus *c);

/* Tell the followers about commits that no new entry has brought them. */
void core_send_commit(struct consensus *c);

int core_submit(
    struct consensus *c, enum raft_entry_type type, struct slice data);

/* After steps: commit changes of members, wake waiters, publish the role. */
void core_finish_steps(struct consensus *c);

/* When the latest message was sent that a majority has answered. */
int64_t core_confirmed_ms(struct consensus *);

void core_send_heartbeats(struct consensus *);

#endif
