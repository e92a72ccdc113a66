/*
 * The consensus as the leader: what it sends, when it is master, and how it
 * steps down.  Much of this is what libraft 0.22.1 does not do by itself.
 */
#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "cluster-agent/raft/replication.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "store/process/role.h"
#include "tests/unit/fixtures/raft.h"

#define TERM    2  /* in which the node leads */
#define BARRIER 11 /* its first entry */

static void
confirm(struct rig *r, uint64_t sender, uint64_t index)
{
	Pb__RaftMessage m =
	    rig_message(RAFT_APPEND_ENTRIES_RESULT, sender, TERM);

	m.log_index = index;
	assert_true(rig_receive(r, &m));
}

/* Node 3 lacks the entry rejected, and its log ends at last. */
static void
reject(struct rig *r, uint64_t rejected, uint64_t last)
{
	Pb__RaftMessage m = rig_message(RAFT_APPEND_ENTRIES_RESULT, 3, TERM);

	m.rejected = rejected;
	m.log_index = last;
	assert_true(rig_receive(r, &m));
}

/* Node 3 has not answered yet. */
static void
become_master(struct rig *r)
{
	rig_start(r, "vvv");
	rig_elect(r);
	confirm(r, 2, BARRIER);
	consensus_set_applied(r->consensus, BARRIER);
	assert_true(role_is_master(r->role, NULL));
	rig_drop_sent();
}

/* The only voter, which needs nobody to commit. */
static void
become_sole_master(struct rig *r, const char *members)
{
	rig_start(r, members);
	consensus_set_applied(r->consensus, BARRIER);
	assert_true(role_is_master(r->role, NULL));
}

static void
prefer_successors(struct rig *r, uint64_t first, uint64_t second)
{
	consensus_advise(
	    r->consensus, &(struct consensus_advice){.serves = true,
			      .successors = {first, second},
			      .nsuccessors = 2});
}

/* Returns the index of the write set's last entry. */
static uint64_t
write_bytes(struct rig *r, size_t n)
{
	char *rows = xcalloc(1, n);
	struct txn_proposal p = {.rows = slice(rows, n),
	    .entry = consensus_status(r->consensus).last};

	assert_int_equal(consensus_propose(r->consensus, &p), ERR_OK);
	consensus_set_applied(r->consensus, p.entry.index);
	free(rows);
	return p.entry.index;
}

/* How many entries the messages to a node have, since the last call. */
static size_t
count_entries_sent(uint64_t receiver)
{
	const Pb__RaftMessage *m = rig_pop_sent(receiver, RAFT_APPEND_ENTRIES);
	size_t n = 0;

	assert_non_null(m);
	for (; m != NULL; m = rig_pop_sent(receiver, RAFT_APPEND_ENTRIES))
		n += m->n_entries;
	return n;
}

static void
it_is_master_once_an_entry_of_its_term_is_applied(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	rig_elect(r);
	assert_int_equal(consensus_status(r->consensus).last.index, BARRIER);
	assert_int_equal(consensus_status(r->consensus).last.term, TERM);
	confirm(r, 2, BARRIER);
	assert_int_equal(consensus_await_commit(r->consensus, 0), BARRIER);
	assert_false(role_is_master(r->role, NULL));
	consensus_set_applied(r->consensus, BARRIER);
	assert_true(role_is_master(r->role, NULL));
}

static void
a_sole_voter_leads_in_a_new_term_after_each_start(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vs");
	assert_true(consensus_leads(r->consensus));
	assert_int_equal(consensus_status(r->consensus).term, 2);
	rig_start(r, "vs");
	assert_int_equal(consensus_status(r->consensus).term, 3);
	assert_int_equal(consensus_status(r->consensus).last.term, 3);
}

static void
the_lease_ends_before_the_promises_do(void **state)
{
	struct txn_proposal p = {
	    .rows = slice_str("rows"), .entry = {BARRIER, TERM, 0}};
	struct rig *r = *state;

	become_master(r);
	rig_advance(r, RIG_TIMEOUT_MS / 2);
	assert_true(role_is_master(r->role, NULL));
	rig_advance(r, RIG_TIMEOUT_MS / 2 - 1);
	assert_true(consensus_leads(r->consensus));
	assert_false(role_is_master(r->role, NULL));
	assert_int_equal(consensus_propose(r->consensus, &p), ERR_NOT_MASTER);
	confirm(r, 3, BARRIER);
	assert_true(role_is_master(r->role, NULL));
}

static void
a_standby_does_not_extend_the_lease(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvs");
	rig_elect(r);
	confirm(r, 2, BARRIER);
	consensus_set_applied(r->consensus, BARRIER);
	rig_advance(r, RIG_TIMEOUT_MS - 1);
	confirm(r, 3, BARRIER);
	assert_false(role_is_master(r->role, NULL));
}

static void
a_higher_term_ends_the_role_at_once(void **state)
{
	const Pb__RaftMessage m = rig_message(RAFT_APPEND_ENTRIES, 3, TERM + 1);
	struct rig *r = *state;

	become_master(r);
	assert_true(rig_receive(r, &m));
	assert_false(consensus_leads(r->consensus));
	assert_false(role_is_master(r->role, NULL));
}

static void
it_ignores_a_second_leader_of_its_term(void **state)
{
	const Pb__RaftMessage m = rig_message(RAFT_APPEND_ENTRIES, 3, TERM);
	struct rig *r = *state;

	become_master(r);
	assert_true(rig_receive(r, &m));
	assert_null(rig_pop_sent(3, RAFT_APPEND_ENTRIES_RESULT));
	assert_true(role_is_master(r->role, NULL));
}

static void
a_candidate_does_not_unseat_it(void **state)
{
	Pb__RaftMessage m = rig_message(RAFT_REQUEST_VOTE, 3, TERM + 1);
	struct rig *r = *state;

	become_master(r);
	m.log_index = BARRIER;
	m.log_term = TERM;
	assert_true(rig_receive(r, &m));
	assert_true(role_is_master(r->role, NULL));
}

static void
followers_hear_of_a_commit_when_the_master_has_applied_it(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	rig_elect(r);
	confirm(r, 2, BARRIER);
	rig_drop_sent();
	rig_advance(r, RIG_HEARTBEAT_MS);
	assert_int_equal(
	    rig_pop_sent(2, RAFT_APPEND_ENTRIES)->commit, RIG_APPLIED);
	rig_drop_sent();
	consensus_set_applied(r->consensus, BARRIER);
	assert_int_equal(rig_pop_sent(2, RAFT_APPEND_ENTRIES)->commit, BARRIER);
}

static void
entries_are_sent_again_only_after_a_rejection(void **state)
{
	struct rig *r = *state;

	become_master(r);
	rig_advance(r, RIG_HEARTBEAT_MS);
	assert_int_equal(count_entries_sent(3), 0);
	reject(r, BARRIER, RIG_APPLIED);
	assert_int_equal(count_entries_sent(3), 0);
	confirm(r, 3, RIG_APPLIED);
	assert_int_equal(count_entries_sent(3), 1);
}

static void
a_change_of_members_travels_alone(void **state)
{
	static const size_t expected[] = {2, 1, 2}; /* with the barrier */
	Pb__RaftMessage m = rig_message(RAFT_APPEND_ENTRIES, 2, 1);
	struct rig *r = *state;
	size_t i;

	rig_start(r, "vvv");
	rig_add_writes(&m, "11");
	rig_receive(r, &m);
	m.log_index = 12;
	rig_add_members(&m, "vvvs");
	rig_receive(r, &m);
	m.log_index = 13;
	rig_add_writes(&m, "1");
	rig_receive(r, &m);
	rig_elect(r);
	reject(r, 14, RIG_APPLIED);
	rig_drop_sent();
	confirm(r, 3, RIG_APPLIED);
	for (i = 0; i < ARRAY_SIZE(expected); i++)
		assert_int_equal(
		    rig_pop_sent(3, RAFT_APPEND_ENTRIES)->n_entries,
		    expected[i]);
}

static void
members_change_one_at_a_time(void **state)
{
	Pb__ClusterMember m = PB__CLUSTER_MEMBER__INIT;
	char listen[] = "h:4";
	struct rig *r = *state;

	become_master(r);
	m.id = 4;
	m.listen = listen;
	assert_int_equal(
	    consensus_change_member(r->consensus, RIG_MEMBERS_INDEX, &m, false),
	    ERR_OK);
	rig_await_flush(r);
	assert_int_equal(
	    consensus_change_member(r->consensus, 12, &m, true), ERR_BUSY);
	confirm(r, 2, 12);
	assert_int_equal(
	    consensus_change_member(r->consensus, RIG_MEMBERS_INDEX, &m, true),
	    ERR_BUSY);
	/* A new voter must know that it is a member. */
	m.is_voter = true;
	assert_int_equal(
	    consensus_change_member(r->consensus, 12, &m, false), ERR_BUSY);
	confirm(r, 4, 12);
	assert_int_equal(
	    consensus_change_member(r->consensus, 12, &m, false), ERR_OK);
}

static void
it_hands_over_to_the_preferred_successor(void **state)
{
	struct rig *r = *state;

	become_master(r);
	prefer_successors(r, 3, 2);
	consensus_resign(r->consensus);
	rig_advance(r, 1);
	assert_false(role_is_master(r->role, NULL));
	assert_null(rig_pop_sent(2, RAFT_TIMEOUT_NOW));
	confirm(r, 3, BARRIER);
	rig_advance(r, 1);
	assert_non_null(rig_pop_sent(3, RAFT_TIMEOUT_NOW));
	assert_false(role_is_master(r->role, NULL));
}

static void
it_hands_over_to_another_if_that_one_lags(void **state)
{
	struct rig *r = *state;

	become_master(r);
	prefer_successors(r, 3, 2);
	consensus_resign(r->consensus);
	rig_advance(r, 1);
	rig_advance(r, RIG_TIMEOUT_MS / 2);
	assert_non_null(rig_pop_sent(2, RAFT_TIMEOUT_NOW));
}

static void
without_a_successor_it_stays(void **state)
{
	struct rig *r = *state;

	become_master(r);
	consensus_resign(r->consensus);
	rig_advance(r, 1);
	assert_true(role_is_master(r->role, NULL));
}

static void
a_large_write_set_becomes_several_entries(void **state)
{
	static const int flags[] = {
	    CONSENSUS_FIRST_PART, 0, CONSENSUS_LAST_PART};
	struct rig *r = *state;
	struct log_entry entry;
	struct buf b = {0};
	size_t i, n = 0;

	become_sole_master(r, "v");
	assert_int_equal(
	    write_bytes(r, 2 * CONSENSUS_PART_BYTES + 1), BARRIER + 3);
	for (i = 0; i < ARRAY_SIZE(flags); i++) {
		assert_int_equal(
		    consensus_read(r->consensus, BARRIER + 1 + i, &entry, &b),
		    ERR_OK);
		assert_int_equal(entry.data.p[0], flags[i]);
		n += entry.data.n - 1;
	}
	assert_int_equal(n, 2 * CONSENSUS_PART_BYTES + 1);
	buf_fini(&b);
}

static void
a_write_on_tables_that_lack_an_entry_has_to_be_repeated(void **state)
{
	struct txn_proposal p = {
	    .rows = slice_str("rows"), .entry = {BARRIER, TERM, 0}};
	struct rig *r = *state;

	become_sole_master(r, "v");
	write_bytes(r, 1);
	assert_int_equal(consensus_propose(r->consensus, &p), ERR_DEADLOCK);
	assert_int_equal(
	    consensus_status(r->consensus).last.index, BARRIER + 1);
}

static enum err
take_step(struct rig *r, struct txn_proposal *p, enum txn_step step)
{
	enum err e;

	p->step = step;
	e = consensus_propose(r->consensus, p);
	rig_await_flush(r);
	return e;
}

/* Returns the last of so many proposals, each of which took ms to commit. */
static struct txn_proposal
commit_slowly(struct rig *r, int count, int64_t ms)
{
	struct txn_proposal p = {.rows = slice_str("row"),
	    .entry = consensus_status(r->consensus).last};

	assert_int_equal(take_step(r, &p, TXN_STEP_FETCH), ERR_OK);
	while (count-- > 0) {
		assert_int_equal(take_step(r, &p, TXN_STEP_SUBMIT), ERR_OK);
		rig_advance(r, ms);
		confirm(r, 2, p.entry.index);
		consensus_set_applied(r->consensus, p.entry.index);
		assert_int_equal(take_step(r, &p, TXN_STEP_AWAIT), ERR_OK);
		rig_drop_sent();
	}
	return p;
}

static void
writes_are_pipelined_only_while_commits_are_slow(void **state)
{
	struct rig *r = *state;

	become_master(r);
	assert_int_equal(commit_slowly(r, 1, 100).commit_ms, 0);
	assert_int_equal(commit_slowly(r, 12, 20).commit_ms, 20);
	assert_int_equal(commit_slowly(r, 1, 1).commit_ms, 0);
}

static void
pending_rows_are_fetched_up_to_a_limit(void **state)
{
	static const char large[TXN_MAX_PENDING_BYTES];
	struct txn_proposal p, first, second;
	struct rig *r = *state;

	become_master(r);
	p = first = second = commit_slowly(r, 12, 20);
	take_step(r, &p, TXN_STEP_SUBMIT);
	take_step(r, &p, TXN_STEP_SUBMIT);
	assert_int_equal(take_step(r, &first, TXN_STEP_FETCH), ERR_OK);
	assert_true(slice_is(buf_slice(&first.pending), "rowrow"));
	p.rows = slice(large, sizeof(large));
	take_step(r, &p, TXN_STEP_SUBMIT);
	assert_int_equal(take_step(r, &second, TXN_STEP_FETCH), ERR_DEADLOCK);
	assert_int_equal(second.entry.index, p.entry.index);
	buf_fini(&first.pending);
	buf_fini(&second.pending);
}

static void
rows_that_build_on_another_history_are_refused(void **state)
{
	struct rig *r = *state;
	struct txn_proposal p;

	become_master(r);
	p = commit_slowly(r, 1, 1);
	p.entry.digest++;
	assert_int_equal(take_step(r, &p, TXN_STEP_SUBMIT), ERR_DEADLOCK);
	p.entry.term--;
	assert_int_equal(take_step(r, &p, TXN_STEP_AWAIT), ERR_NOT_ACKED);
}

static void
its_readers_see_an_entry_before_replicas_may_apply_it(void **state)
{
	struct rig *r = *state;
	struct txn_proposal p;

	become_master(r);
	p = commit_slowly(r, 1, 1);
	take_step(r, &p, TXN_STEP_SUBMIT);
	confirm(r, 2, p.entry.index);
	p.position = 7;
	take_step(r, &p, TXN_STEP_FETCH);
	assert_int_equal(consensus_status(r->consensus).applied, p.entry.index);
	assert_int_equal(role_acked(r->role), 7);
}

static bool
flush_tables(void *succeeds)
{
	return *(bool *)succeeds;
}

/* Returns the first entry that is kept, of twice as many as fit. */
static uint64_t
write_and_trim(struct rig *r, uint64_t pinned, bool can_flush)
{
	int i;

	become_sole_master(r, "vss");
	for (i = 0; i < 8; i++)
		write_bytes(r, CONSENSUS_PART_BYTES);
	consensus_pin(r->consensus, pinned);
	consensus_trim_log(r->consensus, BARRIER, flush_tables, &can_flush);
	rig_drop_sent();
	return raft_log_first(r->log);
}

static void
the_log_is_kept_while_the_tables_are_not_durable(void **state)
{
	assert_int_equal(write_and_trim(*state, UINT64_MAX, false), BARRIER);
}

static void
pinned_entries_are_kept_beyond_the_limit(void **state)
{
	assert_int_equal(write_and_trim(*state, BARRIER, true), BARRIER);
}

static void
a_follower_with_the_first_kept_entry_needs_no_copy(void **state)
{
	struct rig *r = *state;
	const uint64_t first = write_and_trim(r, UINT64_MAX, true);

	assert_true(first > BARRIER);
	reject(r, raft_log_last(r->log), first);
	confirm(r, 3, first);
	assert_int_equal(count_entries_sent(3),
	    consensus_status(r->consensus).last.index - first);
	assert_null(rig_pop_sent(3, RAFT_INSTALL_SNAPSHOT));
}

static void
a_follower_behind_the_log_is_told_to_copy(void **state)
{
	struct rig *r = *state;
	const uint64_t first = write_and_trim(r, UINT64_MAX, true);
	const Pb__RaftMessage *marker;

	reject(r, raft_log_last(r->log), BARRIER);
	assert_non_null(marker = rig_pop_sent(3, RAFT_INSTALL_SNAPSHOT));
	/* With a later entry, followers that the log can serve would copy. */
	assert_int_equal(marker->log_index, first);
}

static void
a_follower_that_lost_confirmed_entries_gets_them_again(void **state)
{
	struct rig *r = *state;

	become_master(r);
	confirm(r, 3, BARRIER);
	reject(r, BARRIER, RIG_APPLIED);
	confirm(r, 3, RIG_APPLIED);
	assert_int_equal(count_entries_sent(3), 1);
	assert_true(role_is_master(r->role, NULL));
}

static void
entries_in_flight_are_limited_by_bytes(void **state)
{
	struct rig *r = *state;
	uint64_t last;
	int i;

	become_sole_master(r, "vs");
	rig_drop_sent();
	for (i = 0; i < 100; i++)
		write_bytes(r, 1);
	assert_int_equal(count_entries_sent(2), 100);
	last = write_bytes(r, (REPLICATION_WINDOW + 3) * CONSENSUS_PART_BYTES);
	assert_int_equal(count_entries_sent(2), REPLICATION_WINDOW);
	confirm(r, 2, last - REPLICATION_WINDOW - 1);
	assert_int_equal(count_entries_sent(2), 2);
}

static void
a_confirmation_of_another_history_commits_nothing(void **state)
{
	Pb__RaftMessage m = rig_message(RAFT_APPEND_ENTRIES_RESULT, 2, TERM);
	struct rig *r = *state;

	rig_start(r, "vvv");
	rig_elect(r);
	m.log_index = BARRIER;
	m.log_term = TERM;
	m.log_digest = consensus_status(r->consensus).last.digest ^ 1;
	assert_true(rig_receive(r, &m));
	assert_true(raft_log_commit(r->log) < BARRIER);
	m.log_digest ^= 1;
	assert_true(rig_receive(r, &m));
	assert_int_equal(raft_log_commit(r->log), BARRIER);
}

static void
the_only_voter_stays_master_when_asked_to_resign(void **state)
{
	struct rig *r = *state;

	become_sole_master(r, "vss");
	prefer_successors(r, 2, 3);
	consensus_resign(r->consensus);
	rig_advance(r, 1);
	assert_true(role_is_master(r->role, NULL));
}

static void
another_leader_of_its_term_contradicts_it(void **state)
{
	struct rig *r = *state;
	Pb__RaftMessage m;

	become_master(r);
	m = rig_message(RAFT_APPEND_ENTRIES, 3, TERM);
	assert_true(rig_receive(r, &m));
	assert_int_equal(consensus_status(r->consensus).contradicted_by, 3);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    RIG_TEST(it_is_master_once_an_entry_of_its_term_is_applied),
	    RIG_TEST(a_sole_voter_leads_in_a_new_term_after_each_start),
	    RIG_TEST(the_lease_ends_before_the_promises_do),
	    RIG_TEST(a_standby_does_not_extend_the_lease),
	    RIG_TEST(a_higher_term_ends_the_role_at_once),
	    RIG_TEST(it_ignores_a_second_leader_of_its_term),
	    RIG_TEST(a_candidate_does_not_unseat_it),
	    RIG_TEST(followers_hear_of_a_commit_when_the_master_has_applied_it),
	    RIG_TEST(entries_are_sent_again_only_after_a_rejection),
	    RIG_TEST(a_change_of_members_travels_alone),
	    RIG_TEST(members_change_one_at_a_time),
	    RIG_TEST(it_hands_over_to_the_preferred_successor),
	    RIG_TEST(it_hands_over_to_another_if_that_one_lags),
	    RIG_TEST(without_a_successor_it_stays),

	    RIG_TEST(a_large_write_set_becomes_several_entries),
	    RIG_TEST(a_write_on_tables_that_lack_an_entry_has_to_be_repeated),
	    RIG_TEST(writes_are_pipelined_only_while_commits_are_slow),
	    RIG_TEST(pending_rows_are_fetched_up_to_a_limit),
	    RIG_TEST(rows_that_build_on_another_history_are_refused),
	    RIG_TEST(its_readers_see_an_entry_before_replicas_may_apply_it),
	    RIG_TEST(the_log_is_kept_while_the_tables_are_not_durable),
	    RIG_TEST(a_follower_with_the_first_kept_entry_needs_no_copy),
	    RIG_TEST(a_follower_behind_the_log_is_told_to_copy),
	    RIG_TEST(pinned_entries_are_kept_beyond_the_limit),
	    RIG_TEST(a_follower_that_lost_confirmed_entries_gets_them_again),
	    RIG_TEST(the_only_voter_stays_master_when_asked_to_resign),
	    RIG_TEST(another_leader_of_its_term_contradicts_it),
	    RIG_TEST(entries_in_flight_are_limited_by_bytes),
	    RIG_TEST(a_confirmation_of_another_history_commits_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
