/* How long a master may believe in itself. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "cluster-agent/tenure.h"

#define LEASE 300

/* A cluster of n nodes, of which this is the first, and bound to nobody. */
static struct tenure
begin(size_t n)
{
	struct conf_cluster conf = {.nnodes = n, .self = 0};
	struct tenure t;

	tenure_begin(&t, &conf, 0);
	return t;
}

/* A node that is bound to nobody else says yes. */
static void
confirm(struct tenure *t, size_t node, int64_t asked_ms, int64_t now_ms)
{
	struct tenure_yes yes = {
	    .node = node, .asked_ms = asked_ms, .lease_ms = LEASE};

	tenure_confirm(t, &yes, now_ms);
}

static void
nobody_believes_who_has_heard_of_no_other(void **state)
{
	struct tenure t = begin(3);

	(void)state;
	assert_true(tenure_until(&t) == TENURE_NEVER);
	assert_false(tenure_may_begin(&t, 1000));
}

static void
a_cluster_of_one_needs_nobody(void **state)
{
	struct tenure t = begin(1);

	(void)state;
	assert_true(tenure_until(&t) > 1000 + LEASE);
	assert_true(tenure_may_begin(&t, 1000));
}

static void
belief_counts_from_the_question_not_from_the_answer(void **state)
{
	struct tenure t = begin(3);

	(void)state;
	confirm(&t, 1, 1000, 1250);
	assert_true(tenure_until(&t) == 1000 + LEASE);
}

static void
a_new_master_waits_until_a_majority_is_free(void **state)
{
	struct tenure_yes yes = {
	    .node = 1, .asked_ms = 1000, .lease_ms = LEASE, .bound_ms = 100};
	struct tenure t = begin(3);

	(void)state;
	tenure_confirm(&t, &yes, 1010);
	assert_false(tenure_may_begin(&t, 1109));
	assert_true(tenure_may_begin(&t, 1110));
	/* A later yes does not put that off. */
	yes.asked_ms = 1100;
	tenure_confirm(&t, &yes, 1105);
	assert_true(tenure_may_begin(&t, 1110));
}

/* That of the node that is elected, which followed the old master as well. */
static void
its_own_word_binds_a_new_master(void **state)
{
	struct conf_cluster conf = {.nnodes = 3, .self = 0};
	struct tenure t;

	(void)state;
	tenure_begin(&t, &conf, 1200);
	confirm(&t, 1, 1000, 1010);
	assert_false(tenure_may_begin(&t, 1199));
	assert_true(tenure_may_begin(&t, 1200));
}

static void
nothing_is_waited_for_when_all_others_follow(void **state)
{
	struct tenure_yes yes = {
	    .asked_ms = 1000, .lease_ms = LEASE, .bound_ms = 100};
	struct tenure t = begin(3);

	(void)state;
	yes.node = 1;
	tenure_confirm(&t, &yes, 1010);
	yes.node = 2;
	tenure_confirm(&t, &yes, 1020);
	assert_true(tenure_may_begin(&t, 1020));
}

static void
nothing_is_waited_for_when_the_rest_has_resigned(void **state)
{
	struct tenure_yes yes = {
	    .node = 1, .asked_ms = 1000, .lease_ms = LEASE, .bound_ms = 100};
	struct tenure t = begin(3);

	(void)state;
	tenure_resigned(&t, 2);
	assert_false(tenure_may_begin(&t, 1000));
	tenure_confirm(&t, &yes, 1010);
	assert_true(tenure_may_begin(&t, 1010));
}

static void
that_all_have_resigned_is_no_majority(void **state)
{
	struct tenure t = begin(3);

	(void)state;
	tenure_resigned(&t, 1);
	tenure_resigned(&t, 2);
	assert_false(tenure_may_begin(&t, 1000));
}

static void
a_lost_connection_ends_belief_at_once(void **state)
{
	struct tenure t = begin(3);

	(void)state;
	confirm(&t, 1, 1000, 1010);
	tenure_lose(&t, 1);
	assert_true(tenure_until(&t) == TENURE_NEVER);
	/* The other one still follows. */
	confirm(&t, 1, 1030, 1040);
	confirm(&t, 2, 1035, 1040);
	tenure_lose(&t, 1);
	assert_true(tenure_until(&t) == 1035 + LEASE);
}

static void
of_five_two_others_must_have_said_yes(void **state)
{
	struct tenure t = begin(5);

	(void)state;
	confirm(&t, 1, 1000, 1010);
	assert_true(tenure_until(&t) == TENURE_NEVER);
	confirm(&t, 2, 900, 1020);
	assert_true(tenure_until(&t) == 900 + LEASE);
	confirm(&t, 3, 1010, 1030);
	assert_true(tenure_until(&t) == 1000 + LEASE);
}

/* With an even number, half of the nodes is not enough. */
static void
of_four_two_others_must_have_said_yes(void **state)
{
	struct tenure t = begin(4);

	(void)state;
	confirm(&t, 1, 1000, 1010);
	assert_true(tenure_until(&t) == TENURE_NEVER);
	confirm(&t, 2, 1000, 1010);
	assert_true(tenure_until(&t) == 1000 + LEASE);
}

static void
an_answer_that_is_late_takes_nothing_back(void **state)
{
	struct tenure t = begin(3);

	(void)state;
	confirm(&t, 1, 1100, 1110);
	confirm(&t, 1, 1000, 1120);
	assert_true(tenure_until(&t) == 1100 + LEASE);
}

/*
 * An old master and a new one with a node in common, which turns to the new
 * one right after its last yes to the old one: there is no moment at which
 * both believe in themselves, however the answers travel, and however long the
 * old one's lease was.
 */
static void
two_masters_never_believe_at_once(void **state)
{
	const struct conf_cluster conf = {.nnodes = 3, .self = 2};
	int64_t travel, lease, turned = 1000, now;
	struct tenure_bond bond;
	struct tenure old, new;
	struct tenure_yes yes;

	(void)state;
	for (lease = LEASE; lease <= 8 * LEASE; lease *= 2)
		for (travel = 0; travel < 2 * LEASE; travel += 7) {
			bond = (struct tenure_bond){.gen = 0};
			tenure_bind(&bond, 4, lease, turned);
			old = begin(3);
			yes = (struct tenure_yes){.node = 1,
			    .asked_ms = turned - travel,
			    .lease_ms = lease};
			tenure_confirm(&old, &yes, turned + travel);
			tenure_begin(&new, &conf, 0);
			for (now = turned + 1; !tenure_may_begin(&new, now);
			     now++) {
				tenure_bind(&bond, 5, LEASE, now);
				yes = (struct tenure_yes){.node = 1,
				    .asked_ms = now,
				    .lease_ms = LEASE,
				    .bound_ms =
					tenure_bound_until(&bond, 5) - now};
				tenure_confirm(&new, &yes, now);
			}
			assert_true(now >= tenure_until(&old));
		}
}

/* Whoever it follows after that, and then again. */
static void
a_node_is_bound_to_all_that_it_has_followed(void **state)
{
	struct tenure_bond bond = {.earlier_until = 900};

	(void)state;
	tenure_bind(&bond, 4, 1200, 1000);
	assert_true(tenure_bound_until(&bond, 4) == 900);
	tenure_bind(&bond, 5, LEASE, 1100);
	assert_true(tenure_bound_until(&bond, 5) == 2200);
	tenure_bind(&bond, 6, LEASE, 1200);
	assert_true(tenure_bound_until(&bond, 6) == 2200);
	assert_true(tenure_bound_until(&bond, 7) == 2200);
}

static void
a_lease_follows_what_the_nodes_need(void **state)
{
	struct tenure_lease l = {.least_ms = 300, .most_ms = 3000, .ms = 300};
	int64_t now;

	(void)state;
	/* Each 100 ms somebody says yes. */
	for (now = 0; now < 60000; now += 100)
		tenure_adapt(&l, 100, now);
	assert_int_equal(l.ms, 300);
	tenure_adapt(&l, 350, now);
	assert_int_equal(l.ms, 1050);
	tenure_adapt(&l, 1400, now);
	assert_int_equal(l.ms, 3000);
	for (; l.ms > 300 && now < 200000; now += 100)
		tenure_adapt(&l, 100, now);
	assert_int_equal(l.ms, 300);
}

static void
a_dead_master_binds_nobody_also_after_the_next_has_asked(void **state)
{
	struct tenure_bond before = {0}, after;

	(void)state;
	tenure_bind(&before, 4, LEASE, 1000);
	after = before;
	tenure_release(&before, 4);
	assert_true(tenure_bound_until(&before, 5) == 0);
	tenure_bind(&after, 5, LEASE, 1010);
	tenure_release(&after, 4);
	assert_true(tenure_bound_until(&after, 5) == 0);
	assert_true(tenure_bound_until(&after, 6) == 1310);
}

static void
one_masters_death_frees_from_no_other(void **state)
{
	struct tenure_bond bond = {0};

	(void)state;
	tenure_bind(&bond, 4, 1200, 1000);
	tenure_bind(&bond, 5, LEASE, 1100);
	tenure_release(&bond, 5);
	assert_true(tenure_bound_until(&bond, 6) == 2200);
	tenure_bind(&bond, 6, LEASE, 1200);
	tenure_release(&bond, 5);
	assert_true(tenure_bound_until(&bond, 6) == 2200);
}

static void
a_new_master_that_is_freed_need_not_wait(void **state)
{
	struct conf_cluster conf = {.nnodes = 3, .self = 0};
	struct tenure t;

	(void)state;
	tenure_begin(&t, &conf, 1300);
	tenure_confirm(&t, &(struct tenure_yes){1, 1000, LEASE, 0}, 1001);
	assert_false(tenure_may_begin(&t, 1002));
	tenure_free_self(&t, 0);
	assert_true(tenure_may_begin(&t, 1002));
}

static void
one_late_answer_and_nodes_are_not_prompt_for_a_while(void **state)
{
	struct tenure_lease l = {.least_ms = 300, .most_ms = 3000, .ms = 300};

	(void)state;
	assert_false(tenure_is_prompt(&l, 9000));
	tenure_adapt(&l, 100, 10000);
	assert_true(tenure_is_prompt(&l, 10000));
	tenure_adapt(&l, 101, 11000);
	assert_int_equal(l.ms, 300);
	assert_false(tenure_is_prompt(&l, 20999));
	assert_true(tenure_is_prompt(&l, 21000));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(nobody_believes_who_has_heard_of_no_other),
	    cmocka_unit_test(a_cluster_of_one_needs_nobody),
	    cmocka_unit_test(
		belief_counts_from_the_question_not_from_the_answer),
	    cmocka_unit_test(a_new_master_waits_until_a_majority_is_free),
	    cmocka_unit_test(its_own_word_binds_a_new_master),
	    cmocka_unit_test(nothing_is_waited_for_when_all_others_follow),
	    cmocka_unit_test(nothing_is_waited_for_when_the_rest_has_resigned),
	    cmocka_unit_test(that_all_have_resigned_is_no_majority),
	    cmocka_unit_test(a_lost_connection_ends_belief_at_once),
	    cmocka_unit_test(of_five_two_others_must_have_said_yes),
	    cmocka_unit_test(of_four_two_others_must_have_said_yes),
	    cmocka_unit_test(an_answer_that_is_late_takes_nothing_back),
	    cmocka_unit_test(two_masters_never_believe_at_once),
	    cmocka_unit_test(a_node_is_bound_to_all_that_it_has_followed),
	    cmocka_unit_test(a_lease_follows_what_the_nodes_need),
	    cmocka_unit_test(
		a_dead_master_binds_nobody_also_after_the_next_has_asked),
	    cmocka_unit_test(one_masters_death_frees_from_no_other),
	    cmocka_unit_test(a_new_master_that_is_freed_need_not_wait),
	    cmocka_unit_test(
		one_late_answer_and_nodes_are_not_prompt_for_a_while),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
