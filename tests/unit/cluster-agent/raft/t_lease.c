/* The arithmetic of leases and election timeouts. */
#include "config.h"

#include "cluster-agent/raft/lease.h"
#include "lib/array_size.h"
#include "tests/unit/fixtures/store.h"

#define HEARTBEAT_MS 100
#define CALM_MS      10000

static struct election_timeout
calm_timeout(void)
{
	struct election_timeout t = lease_first_timeout(HEARTBEAT_MS, -CALM_MS);

	lease_record_delay(&t, 1, 0);
	return t;
}

static void
the_leader_relies_on_less_than_was_promised(void **state)
{
	(void)state;
	assert_int_equal(lease_promise_end((struct promise){5000, 200}), 5180);
	assert_int_equal(lease_promise_end((struct promise){0}), 0);
}

static void
a_majority_includes_the_leader(void **state)
{
	/* By the number of other voters. */
	static const int64_t expected[] = {INT64_MAX, 30, 30, 30, 40, 30};
	size_t n;

	(void)state;
	for (n = 0; n < ARRAY_SIZE(expected); n++) {
		int64_t times[] = {30, 10, 50, 40, 20};

		assert_int_equal(lease_majority(times, n), expected[n]);
	}
}

static void
the_timeout_begins_long_and_shrinks_when_all_is_calm(void **state)
{
	struct election_timeout t = lease_first_timeout(HEARTBEAT_MS, 0);

	(void)state;
	lease_record_delay(&t, HEARTBEAT_MS, CALM_MS - 1);
	assert_int_equal(t.ms, 5 * HEARTBEAT_MS);
	lease_record_delay(&t, HEARTBEAT_MS, CALM_MS);
	assert_int_equal(t.ms, 2 * HEARTBEAT_MS);
}

static void
one_pause_makes_it_grow_by_one_step(void **state)
{
	struct election_timeout t = calm_timeout();

	(void)state;
	lease_record_delay(&t, HEARTBEAT_MS, 1);
	assert_int_equal(t.ms, 200);
	lease_record_delay(&t, 60000, 1);
	lease_record_delay(&t, 60000, 2);
	assert_int_equal(t.ms, 500);
}

static void
lasting_delays_double_it_up_to_a_limit(void **state)
{
	static const int64_t steps[] = {500, 1000, 2000, 3000, 3000};
	struct election_timeout t = calm_timeout();
	int64_t now = 0;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(steps); i++) {
		lease_record_delay(&t, 2000, now += t.ms);
		assert_int_equal(t.ms, steps[i]);
	}
}

static void
delays_keep_it_long_and_it_shrinks_in_two_steps(void **state)
{
	struct election_timeout t = calm_timeout();

	(void)state;
	lease_adopt_timeout(&t, 1200, 0);
	lease_record_delay(&t, 200, CALM_MS);
	lease_record_delay(&t, 1, 2 * CALM_MS - 1);
	assert_int_equal(t.ms, 1200);
	lease_record_delay(&t, 1, 2 * CALM_MS);
	assert_int_equal(t.ms, 500);
	lease_record_delay(&t, 1, 3 * CALM_MS);
	assert_int_equal(t.ms, 200);
}

static void
a_follower_adopts_a_timeout_within_its_own_bounds(void **state)
{
	struct election_timeout t = calm_timeout();

	(void)state;
	lease_adopt_timeout(&t, 700, 0);
	assert_int_equal(t.ms, 700);
	lease_adopt_timeout(&t, 0, 0);
	assert_int_equal(t.ms, 200);
	lease_adopt_timeout(&t, UINT32_MAX, 0);
	assert_int_equal(t.ms, 3000);
	t = lease_first_timeout(10000, 0);
	lease_adopt_timeout(&t, UINT32_MAX, 0);
	assert_int_equal(t.ms, 50000);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_leader_relies_on_less_than_was_promised),
	    cmocka_unit_test(a_majority_includes_the_leader),
	    cmocka_unit_test(
		the_timeout_begins_long_and_shrinks_when_all_is_calm),
	    cmocka_unit_test(a_follower_adopts_a_timeout_within_its_own_bounds),
	    cmocka_unit_test(one_pause_makes_it_grow_by_one_step),
	    cmocka_unit_test(lasting_delays_double_it_up_to_a_limit),
	    cmocka_unit_test(delays_keep_it_long_and_it_shrinks_in_two_steps),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
