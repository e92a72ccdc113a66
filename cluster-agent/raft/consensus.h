/*
 * consensus - this node in Raft: libraft's core, driven by our own log,
 * connections and clock.
 *
 * It also keeps the file `role` up to date.  The node is *master* when it
 * leads, has applied all entries of earlier terms, and holds a lease (lease.h).
 *
 * Disks can go back in time, which Raft rules out.  So entries are compared by
 * their digests, and a node neither follows a leader nor counts a vote whose
 * history contradicts its own.  Numbers beside assertions are sections of Diego
 * Ongaro's dissertation, "Consensus: Bridging Theory and Practice".
 *
 * Any thread may call these functions, and none of them calls Berkeley DB.  It
 * is never freed: its threads run until the process ends.
 */
#ifndef CLUSTER_AGENT_RAFT_CONSENSUS_H
#define CLUSTER_AGENT_RAFT_CONSENSUS_H

#include <stdbool.h>
#include <stdint.h>

#include "cluster-agent/membership/cluster_view.h"
#include "cluster-agent/raft/log.h"
#include "store/bdb/txn.h"

struct conf;
struct consensus;
struct term_and_vote;
struct peers;
struct role;

/* A write set is one entry or several, whose first byte has these flags. */
#define CONSENSUS_FIRST_PART 1
#define CONSENSUS_LAST_PART  2

/* An entry's data, and about that of a message: heartbeats must get through. */
#define CONSENSUS_PART_BYTES ((size_t)256 << 10)

/* All but the cluster must stay.  The log begins at applied + 1 or earlier. */
struct consensus_options {
	const struct conf *conf;
	struct peers *peers;
	struct role *role;
	struct term_and_vote *state;
	struct raft_log *log;
	const Pb__Cluster *cluster; /* as the tables have it */
	struct log_point applied;
};

/* ERR_IO: logged. */
enum err consensus_start(struct consensus **, const struct consensus_options *);

/* Take part no more, and let go of the state and the log. */
void consensus_halt(struct consensus *);

/* The same, unless a write set follows that index.  True: it has halted. */
bool consensus_halt_at(struct consensus *, uint64_t index);

/* Whether the disk or the library has failed, as the log says.  Never waits. */
bool consensus_has_failed(struct consensus *);

/* Another node has sent a FRAME_RAFT.  False: it is malformed. */
bool consensus_receive(struct consensus *, struct slice);

struct consensus_status {
	uint64_t term, leader; /* 0: none is known */
	struct log_point last;
	uint64_t applied;
	int64_t timeout_ms;
	bool is_leader;
	bool is_caught_up; /* it has applied what was committed a moment ago */
	bool is_verified;  /* the leader has all that is committed here */
	uint64_t contradicted_by; /* a node with another history; 0: none */
	bool needs_copy; /* the leader has dropped entries that it lacks */
};
struct consensus_status consensus_status(struct consensus *);

/* What Raft does not know.  Until the first advice, the node has no role. */
struct consensus_advice {
	bool serves;       /* clients may be sent here */
	bool is_disk_full; /* so take no rows, and campaign last */
	bool lacks_room; /* for appends, which a successor has: so hand over */
	bool is_copying; /* so take no entries: the copy may replace the log */
	bool is_outranked; /* so let a higher priority campaign first */
	/* The voters that could take over, the preferred one first. */
	uint64_t successors[CLUSTER_MAX_MEMBERS];
	size_t nsuccessors;
};
void consensus_advise(struct consensus *, const struct consensus_advice *);

/* For the leader. */

/* A txn_propose_f, whose arg is the consensus. */
enum err consensus_propose(void *consensus, struct txn_proposal *);

/*
 * Add a member, change it, or remove it, without waiting for the commit.  since
 * is the members_index of the members that this was decided by.  ERR_BUSY: they
 * have changed, or are changing, or a new voter lacks them.  ERR_NOT_MASTER.
 */
enum err consensus_change_member(struct consensus *, uint64_t since,
    const Pb__ClusterMember *, bool is_removed);

/*
 * Have the leader hand over to a successor.  Never waits; the second says
 * whether the node still leads.
 */
void consensus_resign(struct consensus *);
bool consensus_leads(struct consensus *);

/* For the applier. */

/*
 * Wait for committed entries behind seen that no writer is about to apply, and
 * return the last of them.  0: it has halted.
 */
uint64_t consensus_await_commit(struct consensus *, uint64_t seen);

/* As raft_log_read(), with the consensus as arg.  ERR_UNAVAILABLE: halted. */
enum err consensus_read(
    void *, uint64_t index, struct log_entry *, struct buf *);

void consensus_set_applied(struct consensus *, uint64_t index);

/* A writer has committed its entry: let the replicas know without delay. */
void consensus_hurry(struct consensus *);

/* Keep what members lack from here on, however long the log; UINT64_MAX: no. */
void consensus_pin(struct consensus *, uint64_t index);

/* As raft_log_seal(). */
void consensus_seal_log(struct consensus *, uint64_t index);

/*
 * Make a spare segment, and remove the entries before needed, or more if the
 * log is too long.  flush is called first, and makes the tables durable.  This
 * waits for the disk; one thread does it.  Returns the first entry that is
 * left.
 */
typedef bool consensus_flush_f(void *arg);
uint64_t consensus_trim_log(
    struct consensus *, uint64_t needed, consensus_flush_f *flush, void *arg);

#endif
