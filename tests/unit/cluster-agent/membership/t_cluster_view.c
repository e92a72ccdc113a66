/* The statuses that other nodes send, and queries on a view of them. */
#include "config.h"

#include "lib/array_size.h"
#include "lib/config/text.h"
#include "tests/unit/fixtures/cluster_view.h"

static bool
is_accepted(const Pb__NodeStatus *status)
{
	Pb__NodeStatus *read;
	struct buf b = {0};

	cluster_view_pack(&b, &status->base);
	read = cluster_view_read_status(buf_slice(&b));
	buf_fini(&b);
	if (read == NULL)
		return false;
	assert_string_equal(read->listen, status->listen);
	cluster_view_free_status(read);
	return true;
}

static void
a_status_is_accepted_with_or_without_a_cluster(void **state)
{
	struct scene_cluster c;
	struct scene s;

	(void)state;
	scene_begin(&s, "l");
	assert_true(is_accepted(&s.nodes[1]));
	s.nodes[1].cluster = scene_cluster(&c, 7, "vrrrrrrrrrrrrrrr");
	s.nodes[1].is_leader = true;
	assert_true(is_accepted(&s.nodes[1]));
}

static void
a_malformed_status_is_refused(void **state)
{
	char no_port[] = "h", two_lines[] = "a\nb", *known[] = {no_port};
	char too_long[CONF_TEXT_MAX + 2] = "";
	struct scene s;
	size_t n;

	(void)state;
	memset(too_long, 'a', sizeof(too_long) - 1);
	scene_begin(&s, "uuuuuuuuuuu");
	s.nodes[1].id = 0;
	s.nodes[2].listen = no_port;
	s.nodes[3].url = no_port;
	s.nodes[4].tcp_host = two_lines;
	s.nodes[5].tcp_host = too_long;
	s.nodes[6].role = 3;
	s.nodes[7].store = NULL;
	s.stores[8].kind = PB__STORE_VERSION__KIND__KURRENTDB + 1;
	s.stores[9].id = two_lines;
	s.nodes[10].is_leader = true;
	s.nodes[11].known = known;
	s.nodes[11].n_known = 1;
	for (n = 1; n <= s.view.n; n++)
		if (is_accepted(&s.nodes[n]))
			fail_msg("node %zu was accepted", n);
	assert_null(cluster_view_read_status(slice_str("")));
	assert_null(cluster_view_read_status(slice_str("\xff")));
}

static void
a_status_with_a_malformed_cluster_is_refused(void **state)
{
	struct scene_cluster c[5];
	char no_port[] = "h";
	struct scene s;
	size_t i;

	(void)state;
	scene_begin(&s, "u");
	scene_cluster(&c[0], 0, "v");
	scene_cluster(&c[1], 7, "v")->origin = NULL;
	scene_cluster(&c[2], 7, "vv")->members[1]->id = 0;
	scene_cluster(&c[3], 7, "vv")->members[1]->listen = no_port;
	scene_cluster(&c[4], 7, "vrrrrrrrrrrrrrrrr");
	for (i = 0; i < ARRAY_SIZE(c); i++) {
		s.nodes[1].cluster = &c[i].c;
		if (is_accepted(&s.nodes[1]))
			fail_msg("cluster %zu was accepted", i);
	}
}

static void
a_silent_node_is_not_found(void **state)
{
	struct scene s;

	(void)state;
	scene_begin(&s, "u.u");
	assert_ptr_equal(cluster_view_self(&s.view), &s.nodes[1]);
	assert_null(cluster_view_find(&s.view, 2));
	assert_null(cluster_view_find_at(&s.view, "h2:1"));
	assert_ptr_equal(cluster_view_find(&s.view, 3), &s.nodes[3]);
	assert_ptr_equal(cluster_view_find_at(&s.view, "h3:1"), &s.nodes[3]);
	assert_ptr_equal(s.view.nodes[2].status, &s.nodes[2]);
}

static void
the_leader_is_the_one_with_the_highest_term(void **state)
{
	struct scene_cluster ours, theirs;
	struct scene s;
	size_t n;

	(void)state;
	scene_begin(&s, "uuu.");
	for (n = 1; n <= 4; n++) {
		s.nodes[n].cluster = scene_cluster(&ours, 7, "vv.v");
		s.nodes[n].is_leader = true;
		s.nodes[n].term = n;
	}
	s.nodes[3].cluster = scene_cluster(&theirs, 8, "..v");
	assert_ptr_equal(cluster_view_leader(&s.view, 7), &s.nodes[2]);
	assert_ptr_equal(cluster_view_leader(&s.view, 0), &s.nodes[3]);
	assert_null(cluster_view_leader(&s.view, 9));
}

static void
a_majority_is_one_of_the_voters(void **state)
{
	static const struct {
		const char *heard, *members;
		uint64_t without;
		bool has;
	} cases[] = {{"uu.", "vvv", 0, true}, {"u..", "vvv", 0, false},
	    {"uu..", "vvvv", 0, false}, {"uu..", "vvvv", 4, true},
	    {"uu.", "vvv", 2, false}, {"u.uu", "vvsr", 0, false}};
	struct scene_cluster c;
	struct scene s;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		scene_begin(&s, cases[i].heard);
		scene_cluster(&c, 7, cases[i].members);
		if (cluster_view_has_majority(
			&s.view, &c.c, cases[i].without) != cases[i].has)
			fail_msg("case %zu", i);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_status_is_accepted_with_or_without_a_cluster),
	    cmocka_unit_test(a_malformed_status_is_refused),
	    cmocka_unit_test(a_status_with_a_malformed_cluster_is_refused),
	    cmocka_unit_test(a_silent_node_is_not_found),
	    cmocka_unit_test(the_leader_is_the_one_with_the_highest_term),
	    cmocka_unit_test(a_majority_is_one_of_the_voters),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
