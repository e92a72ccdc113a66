/* The changes of members that a leader makes by itself. */
#include "config.h"

#include <stdio.h>

#include "cluster-agent/membership/auto_reconfiguration.h"
#include "lib/array_size.h"
#include "tests/unit/fixtures/cluster_view.h"

static struct scene s;
static struct scene_cluster cluster;

/* Node 1 leads, and the members have caught up. */
static void
begin(const char *stores, const char *members)
{
	size_t i;

	scene_begin(&s, stores);
	scene_cluster(&cluster, 7, members);
	for (i = 0; i < cluster.c.n_members; i++) {
		s.nodes[cluster.pointers[i]->id].cluster = &cluster.c;
		s.nodes[cluster.pointers[i]->id].is_caught_up = true;
	}
}

/* The member's id, its new letter or '-' for a removal, and its address. */
static const char *
plan(void)
{
	static char text[64];
	struct member_change change;
	const Pb__ClusterMember *m = &change.member;
	char letter;

	if (!reconfiguration_plan(&s.view, &s.conf, &change))
		return "";
	letter = m->is_voter ? 'v' : m->may_vote ? 's' : 'r';
	snprintf(text, sizeof(text), "%d%c %s", (int)m->id,
	    change.is_removed ? '-' : letter, m->listen);
	return text;
}

static void
listed_nodes_are_admitted_and_then_get_a_vote(void **state)
{
	static const struct {
		const char *stores, *members, *plan;
	} cases[] = {
	    {"uuu", "vvv", ""},
	    {"uu.", "vvv", ""},
	    {"uu.", "vv", ""},
	    {"uuu", "vv", "3s h3:1"},
	    {"uuu", "vs", "3s h3:1"},
	    {"uul", "vv", ""},
	    {"uuu", "vvs", "3v h3:1"},
	    {"uu.", "vvs", ""},
	    {"uuu", "vvr", ""},
	    {"uuuuuuuuuu", "vvvvvvvvvs", ""},
	};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		begin(cases[i].stores, cases[i].members);
		if (strcmp(plan(), cases[i].plan) != 0)
			fail_msg("case %zu: \"%s\"", i, plan());
	}
}

static void
a_stranger_or_another_clusters_member_is_not_admitted(void **state)
{
	struct scene_cluster other;

	(void)state;
	begin("uuu", "vv");
	s.conf.nnodes = 2;
	assert_string_equal(plan(), "");
	begin("uuu", "vv");
	s.nodes[3].cluster = scene_cluster(&other, 8, "..v");
	assert_string_equal(plan(), "");
}

static void
there_is_a_limit_to_the_members(void **state)
{
	(void)state;
	begin("uuuuuuuuuuuuuuuu", "v.rrrrrrrrrrrrrr");
	assert_string_equal(plan(), "2s h2:1");
	begin("uuuuuuuuuuuuuuuuu", "v.rrrrrrrrrrrrrrr");
	assert_string_equal(plan(), "");
}

static void
with_seeds_nodes_are_admitted_up_to_the_size(void **state)
{
	(void)state;
	begin("uu.u", "vvs");
	s.conf.nnodes = s.conf.nseeds = 1;
	assert_string_equal(plan(), "4s h4:1");
	s.conf.size = 3;
	assert_string_equal(plan(), "");
}

static void
a_member_gets_no_vote_while_it_is_not_fit(void **state)
{
	(void)state;
	begin("uuu", "vvs");
	s.nodes[3].is_caught_up = false;
	assert_string_equal(plan(), "");
	begin("uuu", "vvs");
	s.nodes[3].is_disk_full = true;
	assert_string_equal(plan(), "");
	begin("uuu", "vvs");
	s.nodes[3].votes = false;
	assert_string_equal(plan(), "");
}

static void
a_vote_is_taken_away_only_if_a_majority_remains(void **state)
{
	(void)state;
	begin("uuu", "vvv");
	s.nodes[3].votes = false;
	assert_string_equal(plan(), "3s h3:1");
	begin("u.u", "vvv");
	s.nodes[3].votes = false;
	assert_string_equal(plan(), "");
}

static void
a_member_is_recognised_at_a_new_address(void **state)
{
	(void)state;
	begin("uuu", "vvv");
	s.nodes[3].listen = scene_address(9);
	assert_string_equal(plan(), "3v h9:1");
}

/* Node 4 is at the address of node 3, which "nodes" does not name. */
static const char *
plan_replacement(const char *stores, const char *members)
{
	begin(stores, members);
	s.conf.nnodes = 2;
	s.nodes[4].listen = scene_address(3);
	cluster.members[3].listen = scene_address(3);
	return plan();
}

static void
a_wiped_node_is_added_before_its_former_self_is_removed(void **state)
{
	(void)state;
	assert_string_equal(plan_replacement("uu.u", "vvv"), "4s h3:1");
	assert_string_equal(plan_replacement("uu.u", "vvr"), "4r h3:1");
	assert_string_equal(plan_replacement("uu.u", "vvvs"), "3- h3:1");
}

static void
moving_to_a_silent_members_address_does_not_replace_it(void **state)
{
	(void)state;
	begin("uu.u", "vvvv");
	s.nodes[4].listen = scene_address(3);
	assert_string_equal(plan(), "");
}

static void
two_members_may_swap_their_addresses(void **state)
{
	(void)state;
	begin("uuu", "vvv");
	s.nodes[2].listen = scene_address(3);
	s.nodes[3].listen = scene_address(2);
	assert_string_equal(plan(), "2v h3:1");
	cluster.members[1].listen = scene_address(3);
	assert_string_equal(plan(), "3v h2:1");
}

static void
a_former_self_stays_if_no_majority_would_remain(void **state)
{
	(void)state;
	plan_replacement("u..u", "vvvs");
	s.nodes[4].is_caught_up = false;
	assert_string_equal(plan(), "");
}

/* Of size 3.  The silent nodes have been so for long. */
static void
begin_with_gossip_seeds(const char *stores, const char *members)
{
	size_t i;

	begin(stores, members);
	s.conf.nnodes = s.conf.nseeds = 1;
	s.conf.seeds_are_http = true;
	s.conf.size = 3;
	for (i = s.view.nheard; i < s.view.n; i++)
		s.view.nodes[i].age_ms = RECONFIGURATION_GONE_MS;
}

static void
a_waiting_node_replaces_a_member_that_is_gone(void **state)
{
	static const struct {
		const char *stores, *members, *plan;
	} cases[] = {
	    {"uu.", "vvv", ""},
	    {"uuuu", "vvv", ""},
	    {"uu.l", "vvv", ""},
	    {"uu.u", "vvv", "4s h4:1"},
	    {"uu.u", "vvvs", "3- h3:1"},
	    {"uu.u", "vv.s", "4v h4:1"},
	    {"uu..u", "vvvs", "5s h5:1"},
	    {"uu.u", "vvvv", ""},
	    {"uuu.u", "vvvr", ""},
	    {"uuu.uuuuuuuuuuuu", "vvvrrrrrrrrrrrrr", "4- h4:1"},
	};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		begin_with_gossip_seeds(cases[i].stores, cases[i].members);
		if (strcmp(plan(), cases[i].plan) != 0)
			fail_msg("case %zu: \"%s\"", i, plan());
	}
}

static void
a_short_silence_or_plain_seeds_replace_nobody(void **state)
{
	(void)state;
	begin_with_gossip_seeds("uu.u", "vvv");
	s.view.nodes[3].age_ms--;
	assert_string_equal(plan(), "");
	begin_with_gossip_seeds("uu.u", "vvv");
	s.conf.seeds_are_http = false;
	assert_string_equal(plan(), "");
}

static void
nothing_changes_while_a_replacement_catches_up(void **state)
{
	(void)state;
	begin_with_gossip_seeds("uu.uu", "vvvs");
	s.nodes[4].is_caught_up = false;
	assert_string_equal(plan(), "");
}

static void
a_removed_node_returns_only_as_a_replacement(void **state)
{
	(void)state;
	begin_with_gossip_seeds("uuu", "vv");
	s.nodes[3].cluster = &cluster.c;
	assert_string_equal(plan(), "");
	begin_with_gossip_seeds("uuu.", "vv.v");
	s.nodes[3].cluster = &cluster.c;
	assert_string_equal(plan(), "3s h3:1");
}

static void
a_read_only_replica_does_not_replace_a_voter(void **state)
{
	(void)state;
	begin_with_gossip_seeds("uu.u", "vvv");
	s.nodes[4].votes = false;
	s.nodes[4].listen = scene_address(3);
	assert_string_equal(plan(), "4r h3:1");
	begin_with_gossip_seeds("uu.u", "vvvr");
	s.nodes[4].listen = cluster.members[3].listen = scene_address(3);
	assert_string_equal(plan(), "");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(listed_nodes_are_admitted_and_then_get_a_vote),
	    cmocka_unit_test(
		a_stranger_or_another_clusters_member_is_not_admitted),
	    cmocka_unit_test(there_is_a_limit_to_the_members),
	    cmocka_unit_test(with_seeds_nodes_are_admitted_up_to_the_size),
	    cmocka_unit_test(a_member_gets_no_vote_while_it_is_not_fit),
	    cmocka_unit_test(a_vote_is_taken_away_only_if_a_majority_remains),
	    cmocka_unit_test(a_member_is_recognised_at_a_new_address),
	    cmocka_unit_test(
		a_wiped_node_is_added_before_its_former_self_is_removed),
	    cmocka_unit_test(a_former_self_stays_if_no_majority_would_remain),
	    cmocka_unit_test(
		moving_to_a_silent_members_address_does_not_replace_it),
	    cmocka_unit_test(two_members_may_swap_their_addresses),
	    cmocka_unit_test(a_waiting_node_replaces_a_member_that_is_gone),
	    cmocka_unit_test(a_short_silence_or_plain_seeds_replace_nobody),
	    cmocka_unit_test(nothing_changes_while_a_replacement_catches_up),
	    cmocka_unit_test(a_removed_node_returns_only_as_a_replacement),
	    cmocka_unit_test(a_read_only_replica_does_not_replace_a_voter),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
