/*
 * fixture_raft - one consensus, whose peers and clock are the test.
 *
 * Layer: tests.  A program that is linked with it has fakes of peers.h and
 * transport_spawn(), and clock_boot_ms() stands still.  Each call returns when
 * the consensus has done all that follows from it, so a test never waits.
 *
 * Members are written as a string, with 'v' for a voter and 's' for a standby.
 * Their ids count from 1, which is this node.  Its tables hold the entries up
 * to RIG_APPLIED, which are of term 1.
 */
#ifndef TESTS_UNIT_FIXTURE_RAFT_H
#define TESTS_UNIT_FIXTURE_RAFT_H

#include <raft.h>

#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "lib/config/cluster.h"
#include "lib/config/conf.h"
#include "tests/unit/fixture_store.h"

#define RIG_SELF          1
#define RIG_APPLIED       10
#define RIG_MEMBERS_INDEX 1
#define RIG_BEAT_MS       25  /* between a leader's heartbeats */
#define RIG_TIMEOUT_MS    500 /* for elections; libraft may double it */

struct rig {
	struct fixture f;
	char folder[80]; /* of the state and the log */
	struct conf conf;
	struct conf_cluster cluster;
	struct node_state state;
	struct raft_log *log;
	struct role *role;
	struct consensus *consensus; /* NULL: it is not running */
};

int rig_setup(void **state);
int rig_teardown(void **state);
#define RIG_TEST(test) \
	cmocka_unit_test_setup_teardown(test, rig_setup, rig_teardown)

/* Start the consensus.  One that is running is stopped first. */
void rig_start(struct rig *, const char *members);

/* Let time pass, in one step. */
void rig_pass(struct rig *, int64_t ms);

/* Wait until the log is flushed, after a call of consensus.h that adds to it.
 */
void rig_settle(struct rig *);

/* A message to this node, from one whose log ends at RIG_APPLIED. */
Pb__RaftMessage rig_message(
    enum raft_message_type, uint64_t sender, uint64_t term);

/*
 * Give a message its entries, which last until the next of these calls: a write
 * set for each digit, which is its term; or one change of members.
 */
void rig_add_writes(Pb__RaftMessage *, const char *terms);
void rig_add_members(Pb__RaftMessage *, const char *members);

/* Returns what consensus_receive() does. */
bool rig_receive(struct rig *, const Pb__RaftMessage *);

/* Have the node campaign, and win with the vote of node 2. */
void rig_elect(struct rig *);

/*
 * Take the oldest message of this type that was sent to a node, or NULL.  It
 * lasts until rig_drop_sent(), which forgets them all.
 */
const Pb__RaftMessage *rig_take(uint64_t receiver, enum raft_message_type);
void rig_drop_sent(void);

#endif
