/* Who bootstraps a cluster, and whose store may be replaced. */
#include "config.h"

#include "cluster-agent/membership/affiliation.h"
#include "cluster-agent/membership/bootstrap.h"
#include "lib/array_size.h"
#include "store/process/role.h"
#include "tests/unit/fixtures/cluster_view.h"

#define OURS   7
#define THEIRS 8

static enum bootstrap_step
decide(const struct scene *s)
{
	const Pb__NodeStatus *leader;

	return bootstrap_decide(&s->view, &s->conf, &leader);
}

static void
make_leader(struct scene *s, size_t n, Pb__Cluster *c)
{
	s->nodes[n].cluster = c;
	s->nodes[n].is_leader = true;
}

/* A store of the cluster OURS. */
static Pb__StoreVersion
raft_store(uint64_t term, uint64_t index)
{
	static char id[BOOTSTRAP_ID_SIZE];
	Pb__StoreVersion v = PB__STORE_VERSION__INIT;

	bootstrap_print_id(id, OURS);
	v.kind = PB__STORE_VERSION__KIND__RAFT;
	v.id = id;
	v.term = term;
	v.commit = index;
	return v;
}

static void
the_best_store_of_a_majority_bootstraps(void **state)
{
	static const struct {
		const char *stores;
		enum bootstrap_step step;
	} cases[] = {
	    {"u", BOOTSTRAP_NOW},
	    {"uuu", BOOTSTRAP_NOW},
	    {"uu.", BOOTSTRAP_SOON},
	    {"u..", BOOTSTRAP_TOO_FEW},
	    {"uu..", BOOTSTRAP_TOO_FEW},
	    {"l..", BOOTSTRAP_TOO_FEW},
	    {"uul", BOOTSTRAP_NOT_BEST},
	    {"luu", BOOTSTRAP_NOW},
	    /* An upgrade needs a majority of the old stores, or all nodes. */
	    {"21.", BOOTSTRAP_SOON},
	    {"12.", BOOTSTRAP_NOT_BEST},
	    {"2u.", BOOTSTRAP_TOO_FEW},
	    {"20.", BOOTSTRAP_TOO_FEW},
	    {"u0.", BOOTSTRAP_TOO_FEW},
	    {"2uu", BOOTSTRAP_NOW},
	    {"0u2", BOOTSTRAP_NOT_BEST},
	    {"l11", BOOTSTRAP_NOT_BEST},
	    /* So does a move from KurrentDB. */
	    {"BA.", BOOTSTRAP_SOON},
	    {"AB.", BOOTSTRAP_NOT_BEST},
	    {"AD.", BOOTSTRAP_SOON},
	    {"DAA", BOOTSTRAP_NOT_BEST},
	    {"Cu.", BOOTSTRAP_TOO_FEW},
	    {"CX.", BOOTSTRAP_TOO_FEW},
	    {"uuC..", BOOTSTRAP_TOO_FEW},
	    {"Auu", BOOTSTRAP_NOW},
	    {"uuA", BOOTSTRAP_NOT_BEST},
	    {"CCl", BOOTSTRAP_NOT_BEST},
	};
	struct scene s;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		scene_begin(&s, cases[i].stores);
		if (decide(&s) != cases[i].step)
			fail_msg("%s: step %d", cases[i].stores, decide(&s));
	}
}

static void
empty_nodes_wait_for_a_log_that_one_of_them_has_heard_of(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "uuA");
	assert_true(bootstrap_hears_of_move(&s.view, &s.conf));
	scene_begin(&s, "uu.");
	assert_false(bootstrap_hears_of_move(&s.view, &s.conf));
	s.nodes[2].move = PB__NODE_STATUS__MOVE__WAITING;
	assert_int_equal(decide(&s), BOOTSTRAP_TOO_FEW);
}

static void
only_a_better_log_displaces_one_that_is_being_moved(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "BBA");
	s.nodes[2].move = PB__NODE_STATUS__MOVE__COPYING;
	assert_int_equal(bootstrap_best(&s.view)->id, 2);
	s.stores[3] = scene_store('C');
	assert_int_equal(bootstrap_best(&s.view)->id, 3);
}

static void
a_longer_log_yields_only_to_the_best_of_a_majority(void **state)
{
	struct scene_cluster buffer;
	Pb__Cluster *c = scene_cluster(&buffer, OURS, "vv");
	struct scene s;

	(void)state;
	scene_begin(&s, "ACX");
	buffer.origin = scene_store('B');
	assert_true(bootstrap_may_replace(&s.stores[1], c));
	assert_false(bootstrap_may_replace(&s.stores[2], c));
	buffer.origin.has_quorum = true;
	assert_true(bootstrap_may_replace(&s.stores[2], c));
	assert_false(bootstrap_may_replace(&s.stores[3], c));
}

static void
a_read_only_replicas_log_makes_no_majority(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "BAu");
	assert_true(bootstrap_has_log_quorum(&s.view, &s.conf));
	s.nodes[2].votes = false;
	assert_false(bootstrap_has_log_quorum(&s.view, &s.conf));
}

static void
a_tie_goes_by_votes_then_order_then_address(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu");
	s.nodes[3].order = 0;
	assert_int_equal(bootstrap_best(&s.view)->id, 3);
	s.nodes[3].votes = false;
	assert_int_equal(bootstrap_best(&s.view)->id, 1);
	s.nodes[1].order = s.nodes[2].order;
	s.nodes[1].listen = scene_address(9);
	assert_int_equal(bootstrap_best(&s.view)->id, 2);
}

static void
a_later_term_beats_a_longer_log(void **state)
{
	const Pb__StoreVersion rising[] = {scene_store('u'), scene_store('l'),
	    scene_store('1'), scene_store('2'), raft_store(1, 8),
	    raft_store(1, 9), raft_store(2, 3)};
	size_t i, k;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(rising); i++)
		for (k = 0; k < ARRAY_SIZE(rising); k++)
			assert_int_equal(
			    bootstrap_compare(&rising[i], &rising[k]) > 0,
			    i > k);
}

static void
only_listed_nodes_count_unless_there_are_seeds(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "uu.");
	s.nodes[2].listen = scene_address(9);
	assert_int_equal(decide(&s), BOOTSTRAP_TOO_FEW);
	s.conf.nseeds = 1;
	assert_int_equal(decide(&s), BOOTSTRAP_SOON);
}

static void
nobody_bootstraps_beside_a_member_or_a_former_one(void **state)
{
	struct scene_cluster c;
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu");
	s.nodes[3].cluster = scene_cluster(&c, OURS, "..v");
	assert_int_equal(decide(&s), BOOTSTRAP_NO_LEADER);
	scene_begin(&s, "uuu");
	s.nodes[1].was_member = true;
	assert_int_equal(decide(&s), BOOTSTRAP_NO_LEADER);
}

static void
a_node_joins_the_leader_that_has_admitted_it(void **state)
{
	struct scene_cluster ours, theirs;
	const Pb__NodeStatus *leader;
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu");
	make_leader(&s, 2, scene_cluster(&theirs, THEIRS, ".v"));
	s.nodes[2].term = 9;
	assert_int_equal(decide(&s), BOOTSTRAP_NOT_ADMITTED);
	make_leader(&s, 3, scene_cluster(&ours, OURS, "s.v"));
	assert_int_equal(
	    bootstrap_decide(&s.view, &s.conf, &leader), BOOTSTRAP_JOIN);
	assert_int_equal(leader->id, 3);
	s.stores[1] = scene_store('l');
	assert_int_equal(decide(&s), BOOTSTRAP_OWN_EVENTS);
}

static void
a_store_is_replaced_only_if_nothing_is_lost(void **state)
{
	static const struct {
		char store, origin;
		bool is_rebuilt, may;
	} cases[] = {{'u', 'l', false, true}, {'0', '2', false, true},
	    {'l', 'u', false, false}, {'l', 'm', false, false},
	    {'l', 'l', false, false}, {'1', 'l', false, false},
	    {'1', '2', false, true}, {'3', '2', false, true},
	    {'1', '2', true, true}, {'3', '2', true, false}};
	struct scene_cluster c;
	Pb__StoreVersion v;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		scene_cluster(&c, OURS, "v")->is_rebuilt = cases[i].is_rebuilt;
		c.origin = scene_store(cases[i].origin);
		v = scene_store(cases[i].store);
		if (bootstrap_may_replace(&v, &c.c) != cases[i].may)
			fail_msg("case %zu", i);
	}
}

static void
a_members_store_yields_to_a_successor_that_is_as_far(void **state)
{
	const Pb__StoreVersion v = raft_store(2, 50);
	struct scene_cluster c;

	(void)state;
	assert_true(bootstrap_may_replace(&v, scene_cluster(&c, OURS, "v")));
	assert_false(bootstrap_may_replace(&v, scene_cluster(&c, THEIRS, "v")));
	c.origin = raft_store(2, 50);
	assert_true(bootstrap_may_replace(&v, &c.c));
	c.origin = raft_store(2, 49);
	assert_false(bootstrap_may_replace(&v, &c.c));
}

static void
lone_stores_are_equal_only_as_copies_of_an_origin(void **state)
{
	Pb__StoreVersion a = scene_store('l'), b = a;

	(void)state;
	assert_false(bootstrap_is_equal(&a, &b));
	a.commit = b.commit = OURS;
	assert_true(bootstrap_is_equal(&a, &b));
	b.position++;
	assert_false(bootstrap_is_equal(&a, &b));
}

/* Each has an account admin of its own. */
static void
pristine_stores_are_equal_only_if_they_are_empty(void **state)
{
	Pb__StoreVersion a = scene_store('u'), b = a;

	(void)state;
	assert_true(bootstrap_is_equal(&a, &b));
	a.position = b.position = 4;
	assert_false(bootstrap_is_equal(&a, &b));
}

static void
the_first_write_needs_a_majority_of_those_that_vote(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu..");
	assert_int_equal(bootstrap_voters_needed(&s.view, &s.conf), 3);
	scene_begin(&s, "uuuuu");
	s.nodes[4].votes = s.nodes[5].votes = false;
	assert_int_equal(bootstrap_voters_needed(&s.view, &s.conf), 2);
}

/* Each side is its origin, and 'w' if it waits for voters or 'r' if it runs. */
static bool
gives_up(const char *our_side, const char *their_side, bool has_lower_id)
{
	const char *sides[] = {our_side, their_side};
	struct scene_cluster c[2];
	struct scene s;
	size_t i;

	scene_begin(&s, "uu");
	for (i = 0; i < 2; i++) {
		scene_cluster(
		    &c[i], (i == 0) == has_lower_id ? OURS : THEIRS, "v");
		c[i].origin = scene_store(sides[i][0]);
		c[i].c.voters_needed = sides[i][1] == 'w' ? 2 : 0;
		make_leader(&s, i + 1, &c[i].c);
		s.nodes[i + 1].is_untouched = sides[i][0] == 'u';
	}
	return bootstrap_find_rival(&s.view, &s.conf) != NULL;
}

static void
of_two_clusters_at_most_one_is_given_up(void **state)
{
	/* The first has the lower id.  The loser is 1 or 2; 0: both stay. */
	static const struct {
		const char *first, *second;
		int loser;
	} cases[] = {{"uw", "uw", 2}, {"uw", "ur", 1}, {"ur", "ur", 2},
	    {"ur", "lw", 1}, {"1w", "2w", 1}, {"1r", "2w", 2}, {"1r", "2r", 0},
	    {"lw", "mr", 0}};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		if (gives_up(cases[i].first, cases[i].second, true) !=
			(cases[i].loser == 1) ||
		    gives_up(cases[i].second, cases[i].first, false) !=
			(cases[i].loser == 2))
			fail_msg("%s and %s", cases[i].first, cases[i].second);
}

static void
only_an_unused_cluster_yields_to_a_late_node_with_events(void **state)
{
	struct scene_cluster c;
	struct scene s;

	(void)state;
	scene_begin(&s, "uul");
	s.nodes[1].cluster = scene_cluster(&c, OURS, "vv");
	assert_null(bootstrap_find_rival(&s.view, &s.conf));
	s.nodes[1].is_untouched = true;
	assert_ptr_equal(bootstrap_find_rival(&s.view, &s.conf), &s.nodes[3]);
	s.conf.nnodes = 2;
	assert_null(bootstrap_find_rival(&s.view, &s.conf));
}

static void
a_successor_was_rebuilt_from_this_cluster(void **state)
{
	struct scene_cluster ours, theirs;
	struct scene s;

	(void)state;
	scene_begin(&s, "uu");
	s.nodes[1].cluster = scene_cluster(&ours, OURS, "vv");
	s.nodes[2].cluster = scene_cluster(&theirs, THEIRS, ".v");
	assert_null(bootstrap_find_successor(&s.view));
	theirs.origin = raft_store(1, 5);
	assert_ptr_equal(bootstrap_find_successor(&s.view), &s.nodes[2]);
	theirs.c.voters_needed = 2;
	assert_null(bootstrap_find_successor(&s.view));
}

static void
with_seeds_only_voters_count_toward_the_size(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu");
	s.conf.nseeds = 1;
	s.nodes[2].votes = s.nodes[3].votes = false;
	assert_int_equal(decide(&s), BOOTSTRAP_TOO_FEW);
}

static void
empty_nodes_wait_for_data_that_one_of_them_has_heard_of(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu");
	s.nodes[2].awaits_data = true;
	assert_int_equal(decide(&s), BOOTSTRAP_NO_DATA);
	s.stores[1] = scene_store('l');
	assert_int_equal(decide(&s), BOOTSTRAP_NOW);
}

static void
of_clones_the_one_that_went_on_bootstraps(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "lll");
	s.stores[3].position++;
	assert_ptr_equal(bootstrap_best(&s.view), &s.nodes[3]);
}

static void
a_clone_yields_only_if_its_last_event_may_be_the_clusters(void **state)
{
	Pb__StoreVersion v = scene_store('l');
	struct scene_cluster c;

	(void)state;
	v.digest = 5;
	scene_cluster(&c, OURS, "v");
	c.origin = v;
	assert_true(bootstrap_may_replace(&v, &c.c));
	c.origin.digest = 6;
	assert_false(bootstrap_may_replace(&v, &c.c));
	c.origin.position++;
	assert_true(bootstrap_may_replace(&v, &c.c));
}

static void
a_new_node_goes_for_the_cluster_of_its_own_seeds(void **state)
{
	char *our_seed = scene_address(3), *their_seed = scene_address(2);
	struct scene_cluster ours, theirs;
	const Pb__NodeStatus *leader;
	struct scene s;
	size_t n;

	(void)state;
	scene_begin(&s, "uuu");
	make_leader(&s, 2, scene_cluster(&theirs, THEIRS, ".v"));
	make_leader(&s, 3, scene_cluster(&ours, OURS, "..v"));
	for (n = 1; n <= 3; n++) {
		s.nodes[n].state = 1;
		s.nodes[n].n_seeds = 1;
		s.nodes[n].seeds = n == 2 ? &their_seed : &our_seed;
	}
	affiliation_filter(&s.view);
	bootstrap_decide(&s.view, &s.conf, &leader);
	assert_ptr_equal(leader, &s.nodes[3]);
}

static void
a_store_with_events_is_better_than_an_unused_member(void **state)
{
	struct scene_cluster c;
	struct scene s;

	(void)state;
	scene_begin(&s, "ul");
	s.stores[1] = raft_store(3, 6);
	s.nodes[1].cluster = scene_cluster(&c, OURS, "v.v");
	s.nodes[1].is_untouched = true;
	assert_ptr_equal(bootstrap_best(&s.view), &s.nodes[2]);
}

static void
two_masters_of_one_cluster_are_a_fork(void **state)
{
	struct scene_cluster before, after;
	struct scene s;

	(void)state;
	scene_begin(&s, "uuu");
	make_leader(&s, 1, scene_cluster(&before, OURS, "v"));
	make_leader(&s, 2, scene_cluster(&after, OURS, "vvv"));
	s.nodes[2].role = ROLE_MASTER;
	assert_null(bootstrap_find_fork(&s.view));
	s.nodes[1].role = ROLE_MASTER;
	assert_ptr_equal(bootstrap_find_fork(&s.view), &s.nodes[2]);
}

static void
a_member_at_the_old_address_of_another_is_no_clone(void **state)
{
	struct scene_cluster before, after;
	struct scene s;

	(void)state;
	scene_begin(&s, "uu");
	s.nodes[1].cluster = scene_cluster(&before, OURS, "vv");
	s.nodes[2].cluster = scene_cluster(&after, OURS, "vv");
	s.nodes[2].state = 1;
	s.nodes[2].listen = after.members[1].listen = scene_address(4);
	after.members[0].listen = scene_address(3);
	assert_true(affiliation_is_cloned_cluster(&s.nodes[1], &s.nodes[2]));
	s.nodes[1].listen = scene_address(2);
	assert_false(affiliation_is_cloned_cluster(&s.nodes[1], &s.nodes[2]));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(with_seeds_only_voters_count_toward_the_size),
	    cmocka_unit_test(
		a_store_with_events_is_better_than_an_unused_member),
	    cmocka_unit_test(two_masters_of_one_cluster_are_a_fork),
	    cmocka_unit_test(
		a_member_at_the_old_address_of_another_is_no_clone),
	    cmocka_unit_test(the_best_store_of_a_majority_bootstraps),
	    cmocka_unit_test(
		empty_nodes_wait_for_a_log_that_one_of_them_has_heard_of),
	    cmocka_unit_test(
		only_a_better_log_displaces_one_that_is_being_moved),
	    cmocka_unit_test(
		a_longer_log_yields_only_to_the_best_of_a_majority),
	    cmocka_unit_test(a_read_only_replicas_log_makes_no_majority),
	    cmocka_unit_test(a_tie_goes_by_votes_then_order_then_address),
	    cmocka_unit_test(a_later_term_beats_a_longer_log),
	    cmocka_unit_test(only_listed_nodes_count_unless_there_are_seeds),
	    cmocka_unit_test(nobody_bootstraps_beside_a_member_or_a_former_one),
	    cmocka_unit_test(a_node_joins_the_leader_that_has_admitted_it),
	    cmocka_unit_test(a_store_is_replaced_only_if_nothing_is_lost),
	    cmocka_unit_test(
		a_members_store_yields_to_a_successor_that_is_as_far),
	    cmocka_unit_test(lone_stores_are_equal_only_as_copies_of_an_origin),
	    cmocka_unit_test(pristine_stores_are_equal_only_if_they_are_empty),
	    cmocka_unit_test(
		the_first_write_needs_a_majority_of_those_that_vote),
	    cmocka_unit_test(of_two_clusters_at_most_one_is_given_up),
	    cmocka_unit_test(
		only_an_unused_cluster_yields_to_a_late_node_with_events),
	    cmocka_unit_test(a_successor_was_rebuilt_from_this_cluster),
	    cmocka_unit_test(
		empty_nodes_wait_for_data_that_one_of_them_has_heard_of),
	    cmocka_unit_test(of_clones_the_one_that_went_on_bootstraps),
	    cmocka_unit_test(
		a_clone_yields_only_if_its_last_event_may_be_the_clusters),
	    cmocka_unit_test(a_new_node_goes_for_the_cluster_of_its_own_seeds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
