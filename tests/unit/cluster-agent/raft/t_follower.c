/*
 * The consensus as a follower and as a voter.  Much of this is what
 * cluster-agent/raft/consensus.c has to do because libraft 0.22.1 does not.
 */
#include "config.h"

#include "lib/array_size.h"
#include "store/process/role.h"
#include "tests/unit/fixtures/raft.h"

/* From the leader of a term: node 2 leads in odd terms, node 3 in even ones. */
static Pb__RaftMessage
heartbeat(uint64_t term, uint64_t after)
{
	Pb__RaftMessage m =
	    rig_message(RAFT_APPEND_ENTRIES, 3 - term % 2, term);

	m.log_index = after;
	return m;
}

/* Returns the last result that the leader gets. */
static const Pb__RaftMessage *
deliver(struct rig *r, const Pb__RaftMessage *m)
{
	const Pb__RaftMessage *result = NULL, *next;

	assert_true(rig_receive(r, m));
	while ((next = rig_pop_sent(m->sender, RAFT_APPEND_ENTRIES_RESULT)) !=
	       NULL)
		result = next;
	assert_non_null(result);
	return result;
}

static const Pb__RaftMessage *
append(struct rig *r, Pb__RaftMessage m, const char *terms)
{
	rig_add_writes(&m, terms);
	return deliver(r, &m);
}

static void
change_members(struct rig *r, uint64_t after, const char *members)
{
	Pb__RaftMessage m = heartbeat(1, after);

	rig_add_members(&m, members);
	assert_int_equal(deliver(r, &m)->log_index, after + 1);
}

/* NULL: it does not answer. */
static const Pb__RaftMessage *
ask_for_vote(struct rig *r, Pb__RaftMessage m)
{
	assert_true(rig_receive(r, &m));
	return rig_pop_sent(m.sender, RAFT_REQUEST_VOTE_RESULT);
}

static bool
is_granted(const Pb__RaftMessage *result)
{
	return result != NULL && result->is_granted;
}

static void
entries_are_confirmed_with_the_leaders_time(void **state)
{
	struct rig *r = *state;
	const Pb__RaftMessage *result;
	Pb__RaftMessage m = heartbeat(1, 10);

	rig_start(r, "vvv");
	m.sent_ms = 4711;
	result = append(r, m, "111");
	assert_int_equal(result->rejected, 0);
	assert_int_equal(result->log_index, 13);
	assert_int_equal(result->sent_ms, 4711);
	assert_int_equal(result->timeout_ms, RIG_TIMEOUT_MS);
}

static void
a_new_leader_replaces_entries_that_are_not_committed(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	append(r, heartbeat(1, 10), "111");
	assert_int_equal(append(r, heartbeat(2, 11), "2")->log_index, 12);
	assert_int_equal(consensus_status(r->consensus).last.index, 12);
	assert_int_equal(consensus_status(r->consensus).last.term, 2);
	assert_int_equal(append(r, heartbeat(1, 13), "1")->term, 2);
	assert_int_equal(consensus_status(r->consensus).leader, 3);
}

static void
entries_that_begin_within_the_tables_are_taken(void **state)
{
	struct rig *r = *state;
	const Pb__RaftMessage *result;

	rig_start(r, "vvv");
	result = append(r, heartbeat(1, 5), "11");
	assert_int_equal(result->rejected, 0);
	assert_int_equal(result->log_index, 10);
	result = append(r, heartbeat(1, 8), "1111");
	assert_int_equal(result->rejected, 0);
	assert_int_equal(result->log_index, 12);
}

static void
a_heartbeat_after_an_earlier_entry_takes_back_no_commit(void **state)
{
	struct rig *r = *state;
	Pb__RaftMessage m = heartbeat(1, 10);

	rig_start(r, "vvv");
	m.commit = 13;
	append(r, m, "1111");
	m = heartbeat(1, 11);
	m.commit = 14;
	deliver(r, &m);
	assert_int_equal(consensus_await_commit(r->consensus, 0), 13);
}

static void
of_two_changes_of_members_only_the_second_is_rolled_back(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	change_members(r, 10, "vvvv");
	change_members(r, 11, "vvvvv");
	append(r, heartbeat(2, 11), "2");
	rig_advance(r, 2 * RIG_TIMEOUT_MS);
	assert_non_null(rig_pop_sent(4, RAFT_REQUEST_VOTE));
	assert_null(rig_pop_sent(5, RAFT_REQUEST_VOTE));
}

static void
a_change_of_members_in_the_log_holds_after_a_restart(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	change_members(r, 10, "vvvv");
	rig_start(r, "vvv");
	rig_advance(r, 2 * RIG_TIMEOUT_MS);
	assert_non_null(rig_pop_sent(4, RAFT_REQUEST_VOTE));
}

static void
a_copy_is_needed_only_without_the_leaders_snapshot(void **state)
{
	struct rig *r = *state;
	Pb__RaftMessage marker = rig_message(RAFT_INSTALL_SNAPSHOT, 2, 1);

	rig_start(r, "vvv");
	marker.log_index = 12;
	assert_true(rig_receive(r, &marker));
	assert_true(consensus_status(r->consensus).needs_copy);
	append(r, heartbeat(1, 10), "11");
	assert_int_equal(deliver(r, &marker)->log_index, 12);
	assert_false(consensus_status(r->consensus).needs_copy);
}

/* The old leader would drop a result with an absurd index as malformed. */
static void
an_old_leader_is_told_the_new_term(void **state)
{
	const Pb__RaftMessage *result;
	struct rig *r = *state;

	r->state.term = 2;
	rig_start(r, "vvv");
	result = append(r, heartbeat(1, 10), "1");
	assert_int_equal(result->term, 2);
	assert_in_range(result->log_index, 0, 10);
}

static void
a_full_disk_takes_no_entries_and_still_answers(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	consensus_advise(
	    r->consensus, &(struct consensus_advice){.is_disk_full = true});
	assert_int_equal(append(r, heartbeat(1, 10), "11")->log_index, 10);
	assert_int_equal(consensus_status(r->consensus).last.index, 10);
}

static void
a_full_disk_takes_a_new_leaders_barrier(void **state)
{
	struct rig *r = *state;
	Pb__RaftMessage m = heartbeat(1, 10);

	rig_start(r, "vvv");
	consensus_advise(
	    r->consensus, &(struct consensus_advice){.is_disk_full = true});
	rig_add_writes(&m, "11");
	m.entries[0]->type = RAFT_BARRIER;
	assert_int_equal(deliver(r, &m)->log_index, 11);
	assert_int_equal(consensus_status(r->consensus).last.index, 11);
}

static void
it_is_a_replica_once_it_has_caught_up(void **state)
{
	struct rig *r = *state;
	Pb__RaftMessage m = heartbeat(1, 10);
	struct role_view v;

	rig_start(r, "vvv");
	m.commit = 12;
	append(r, m, "11");
	role_look(r->role, &v);
	assert_int_equal(v.kind, ROLE_NONE);
	consensus_set_applied(r->consensus, 12);
	role_look(r->role, &v);
	assert_int_equal(v.kind, ROLE_REPLICA);
	assert_string_equal(v.url, "http://n2");
}

static void
it_votes_as_soon_as_its_promise_has_expired(void **state)
{
	const Pb__RaftMessage request = rig_message(RAFT_REQUEST_VOTE, 3, 2);
	struct rig *r = *state;

	rig_start(r, "vvv");
	append(r, heartbeat(1, 10), "");
	rig_advance(r, RIG_TIMEOUT_MS - 1);
	assert_null(ask_for_vote(r, request));
	assert_int_equal(consensus_status(r->consensus).term, 1);
	rig_advance(r, 1);
	assert_true(is_granted(ask_for_vote(r, request)));
}

static void
a_restart_does_not_end_a_promise(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	append(r, heartbeat(1, 10), "");
	rig_start(r, "vvv");
	assert_null(ask_for_vote(r, rig_message(RAFT_REQUEST_VOTE, 3, 2)));
}

static void
a_handover_overrides_a_promise(void **state)
{
	Pb__RaftMessage request = rig_message(RAFT_REQUEST_VOTE, 3, 2);
	struct rig *r = *state;

	rig_start(r, "vvv");
	append(r, heartbeat(1, 10), "");
	request.disrupts = true;
	assert_true(is_granted(ask_for_vote(r, request)));
}

static void
a_vote_is_on_the_disk_and_is_the_only_one_of_its_term(void **state)
{
	struct rig *r = *state;
	struct term_and_vote stored;

	rig_start(r, "vvv");
	assert_true(
	    is_granted(ask_for_vote(r, rig_message(RAFT_REQUEST_VOTE, 3, 2))));
	assert_int_equal(term_and_vote_open(&stored, r->folder), ERR_OK);
	assert_int_equal(stored.term, 2);
	assert_int_equal(stored.vote, 3);
	term_and_vote_close(&stored);
	rig_start(r, "vvv");
	assert_false(
	    is_granted(ask_for_vote(r, rig_message(RAFT_REQUEST_VOTE, 2, 2))));
}

static void
a_standby_votes_when_asked_and_does_not_campaign(void **state)
{
	struct rig *r = *state;

	rig_start(r, "svv");
	assert_true(
	    is_granted(ask_for_vote(r, rig_message(RAFT_REQUEST_VOTE, 2, 2))));
	rig_advance(r, 2 * RIG_TIMEOUT_MS);
	assert_null(rig_pop_sent(2, RAFT_REQUEST_VOTE));
}

static void
a_refused_pre_vote_tells_the_higher_term(void **state)
{
	Pb__RaftMessage request = rig_message(RAFT_REQUEST_VOTE, 2, 3);
	const Pb__RaftMessage *result;
	struct rig *r = *state;

	r->state.term = 5;
	rig_start(r, "vvv");
	request.is_pre_vote = true;
	assert_non_null(result = ask_for_vote(r, request));
	assert_false(result->is_granted);
	assert_int_equal(result->term, 5);
}

/* Before and after a campaign: libraft reads a candidate's part of a union. */
static void
a_late_pre_vote_does_not_raise_a_followers_term(void **state)
{
	Pb__RaftMessage vote = rig_message(RAFT_REQUEST_VOTE_RESULT, 3, 2);
	struct rig *r = *state;

	vote.is_granted = vote.is_pre_vote = true;
	rig_start(r, "vvv");
	assert_true(rig_receive(r, &vote));
	assert_int_equal(consensus_status(r->consensus).term, 1);
	rig_advance(r, 2 * RIG_TIMEOUT_MS);
	append(r, heartbeat(1, 10), "");
	assert_true(rig_receive(r, &vote));
	assert_int_equal(consensus_status(r->consensus).term, 1);
}

static void
an_outranked_node_campaigns_one_timeout_later(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	consensus_advise(
	    r->consensus, &(struct consensus_advice){.is_outranked = true});
	rig_advance(r, 2 * RIG_TIMEOUT_MS - 1);
	assert_null(rig_pop_sent(2, RAFT_REQUEST_VOTE));
	rig_advance(r, RIG_TIMEOUT_MS + 1);
	assert_non_null(rig_pop_sent(2, RAFT_REQUEST_VOTE));
}

static void
messages_for_another_node_or_cluster_are_ignored(void **state)
{
	Pb__RaftMessage m[] = {heartbeat(3, 10), heartbeat(3, 10)};
	struct rig *r = *state;

	rig_start(r, "vvv");
	m[0].cluster++;
	m[1].receiver = 3;
	assert_true(rig_receive(r, &m[0]));
	assert_true(rig_receive(r, &m[1]));
	assert_int_equal(consensus_status(r->consensus).term, 1);
}

static void
malformed_messages_are_refused(void **state)
{
	Pb__RaftMessage m[9];
	struct rig *r = *state;
	size_t i;

	rig_start(r, "vvv");
	for (i = 0; i < ARRAY_SIZE(m); i++)
		m[i] = heartbeat(3, 10);
	m[0].type = 0;
	m[1].type = RAFT_TIMEOUT_NOW + 1;
	m[2].sender = 0;
	m[3].sender = RIG_SELF;
	m[4].term = UINT64_MAX;
	m[5].log_term = 4;
	m[6].log_term = 0;
	m[7].sent_ms = -1;
	m[8].type = RAFT_REQUEST_VOTE;
	rig_add_writes(&m[8], "1");
	for (i = 0; i < ARRAY_SIZE(m); i++)
		if (rig_receive(r, &m[i]))
			fail_msg("message %zu was taken", i);
	assert_false(consensus_receive(r->consensus, slice_str("\xff")));
	assert_int_equal(consensus_status(r->consensus).term, 1);
}

static void
malformed_entries_are_refused(void **state)
{
	static const char *const terms[] = {
	    "4", "21", "0", "111111111111111111111111111111111"};
	Pb__RaftMessage m = heartbeat(3, 10);
	struct rig *r = *state;
	size_t i;

	rig_start(r, "vvv");
	for (i = 0; i < ARRAY_SIZE(terms); i++) {
		rig_add_writes(&m, terms[i]);
		assert_false(rig_receive(r, &m));
	}
	rig_add_writes(&m, "3");
	m.entries[0]->data.len = 0;
	assert_false(rig_receive(r, &m));
	rig_add_members(&m, "sss");
	assert_false(rig_receive(r, &m));
	rig_add_writes(&m, "33");
	rig_add_members(&m, "vvv");
	m.n_entries = 2;
	assert_false(rig_receive(r, &m));
	assert_int_equal(consensus_status(r->consensus).last.index, 10);
}

static void
it_halts_at_an_index_only_if_no_write_follows(void **state)
{
	struct rig *r = *state;

	rig_start(r, "vvv");
	append(r, heartbeat(1, 10), "1");
	change_members(r, 11, "vvvv");
	assert_false(consensus_halt_at(r->consensus, 10));
	assert_true(consensus_halt_at(r->consensus, 11));
	assert_int_equal(consensus_await_commit(r->consensus, 0), 0);
}

#define DIGEST(nonce, sum) ((uint64_t)(nonce) << 32 | (sum))

/* Entry 11 is committed, and not yet applied. */
static void
commit_entry(struct rig *r)
{
	Pb__RaftMessage m = heartbeat(1, 10);

	rig_start(r, "vvv");
	m.commit = 11;
	rig_add_writes(&m, "1");
	m.entries[0]->digest = DIGEST(5, 1);
	assert_int_equal(deliver(r, &m)->log_digest, DIGEST(5, 1));
}

static void
assert_contradicts(struct rig *r, const Pb__RaftMessage *m)
{
	assert_true(rig_receive(r, m));
	assert_null(rig_pop_sent(m->sender, RAFT_APPEND_ENTRIES_RESULT));
	assert_int_equal(
	    consensus_status(r->consensus).contradicted_by, m->sender);
	assert_int_equal(
	    consensus_status(r->consensus).last.digest, DIGEST(5, 1));
}

static void
a_committed_entry_is_not_replaced_after_a_restart(void **state)
{
	Pb__RaftMessage m = heartbeat(2, 10);

	commit_entry(*state);
	rig_start(*state, "vvv");
	rig_add_writes(&m, "2");
	assert_contradicts(*state, &m);
}

static void
the_same_index_and_term_do_not_make_the_same_entry(void **state)
{
	Pb__RaftMessage m = heartbeat(1, 11);

	commit_entry(*state);
	m.log_digest = DIGEST(5, 2);
	assert_contradicts(*state, &m);
}

static void
another_leader_of_the_same_term_is_told_by_any_entry(void **state)
{
	Pb__RaftMessage m = heartbeat(1, 3);

	commit_entry(*state);
	m.log_digest = DIGEST(6, 1);
	assert_contradicts(*state, &m);
}

static void
a_vote_from_another_history_does_not_count(void **state)
{
	Pb__RaftMessage vote = rig_message(RAFT_REQUEST_VOTE_RESULT, 3, 2);
	struct rig *r = *state;

	commit_entry(r);
	rig_advance(r, 2 * RIG_TIMEOUT_MS);
	vote.is_granted = vote.is_pre_vote = true;
	vote.log_index = 11;
	vote.log_digest = DIGEST(6, 1);
	assert_contradicts(r, &vote);
	assert_int_equal(consensus_status(r->consensus).term, 1);
	vote.log_digest = DIGEST(5, 1);
	assert_true(rig_receive(r, &vote));
	assert_int_equal(consensus_status(r->consensus).term, 2);
}

static void
it_takes_no_entries_that_a_copy_could_replace(void **state)
{
	struct rig *r = *state;
	Pb__RaftMessage m;

	rig_start(r, "vvv");
	m = rig_message(RAFT_APPEND_ENTRIES, 2, 2);
	rig_add_writes(&m, "2");
	consensus_advise(
	    r->consensus, &(struct consensus_advice){.is_copying = true});
	assert_true(rig_receive(r, &m));
	assert_int_equal(raft_log_last(r->log), RIG_APPLIED);
	consensus_advise(r->consensus, &(struct consensus_advice){0});
	assert_true(rig_receive(r, &m));
	assert_int_equal(raft_log_last(r->log), RIG_APPLIED + 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    RIG_TEST(it_takes_no_entries_that_a_copy_could_replace),
	    RIG_TEST(entries_are_confirmed_with_the_leaders_time),
	    RIG_TEST(a_new_leader_replaces_entries_that_are_not_committed),
	    RIG_TEST(entries_that_begin_within_the_tables_are_taken),
	    RIG_TEST(a_heartbeat_after_an_earlier_entry_takes_back_no_commit),
	    RIG_TEST(of_two_changes_of_members_only_the_second_is_rolled_back),
	    RIG_TEST(a_change_of_members_in_the_log_holds_after_a_restart),
	    RIG_TEST(a_copy_is_needed_only_without_the_leaders_snapshot),
	    RIG_TEST(a_full_disk_takes_no_entries_and_still_answers),
	    RIG_TEST(a_full_disk_takes_a_new_leaders_barrier),
	    RIG_TEST(it_is_a_replica_once_it_has_caught_up),
	    RIG_TEST(it_votes_as_soon_as_its_promise_has_expired),
	    RIG_TEST(a_restart_does_not_end_a_promise),
	    RIG_TEST(a_handover_overrides_a_promise),
	    RIG_TEST(a_vote_is_on_the_disk_and_is_the_only_one_of_its_term),
	    RIG_TEST(a_standby_votes_when_asked_and_does_not_campaign),
	    RIG_TEST(a_refused_pre_vote_tells_the_higher_term),
	    RIG_TEST(a_late_pre_vote_does_not_raise_a_followers_term),
	    RIG_TEST(an_outranked_node_campaigns_one_timeout_later),
	    RIG_TEST(messages_for_another_node_or_cluster_are_ignored),
	    RIG_TEST(malformed_messages_are_refused),
	    RIG_TEST(malformed_entries_are_refused),
	    RIG_TEST(it_halts_at_an_index_only_if_no_write_follows),

	    RIG_TEST(an_old_leader_is_told_the_new_term),
	    RIG_TEST(a_committed_entry_is_not_replaced_after_a_restart),
	    RIG_TEST(the_same_index_and_term_do_not_make_the_same_entry),
	    RIG_TEST(another_leader_of_the_same_term_is_told_by_any_entry),
	    RIG_TEST(a_vote_from_another_history_does_not_count),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
