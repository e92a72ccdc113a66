/* What a node is, as its processes see it. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/clock.h"
#include "store/process/role.h"

struct place {
	char folder[32];
	struct role *agent, *worker;
};

static int
place_make(void **state)
{
	struct place *p = calloc(1, sizeof(*p));

	if (p == NULL)
		return -1;
	snprintf(p->folder, sizeof(p->folder), "/tmp/t_role.XXXXXX");
	if (mkdtemp(p->folder) == NULL)
		return -1;
	assert_int_equal(role_open(&p->agent, p->folder), ERR_OK);
	assert_int_equal(role_open(&p->worker, p->folder), ERR_OK);
	role_reset(p->agent, true);
	*state = p;
	return 0;
}

static int
place_remove(void **state)
{
	struct place *p = *state;
	char path[64];

	role_close(&p->agent);
	role_close(&p->worker);
	snprintf(path, sizeof(path), "%s/role", p->folder);
	unlink(path);
	rmdir(p->folder);
	free(p);
	return 0;
}

static void
at_first_a_node_is_nothing(void **state)
{
	struct place *p = *state;
	struct role_view v;

	role_look(p->worker, &v);
	assert_int_equal(v.kind, ROLE_NONE);
	assert_string_equal(v.url, "");
	assert_true(role_has_peers(p->worker));
}

static void
a_replica_says_who_is_master(void **state)
{
	struct place *p = *state;
	struct role_view v;

	role_assume(p->agent, ROLE_REPLICA, "http://b:2113");
	role_raise_acked(p->agent, 5);
	role_set_master_position(p->agent, 9, 9);
	role_look(p->worker, &v);
	assert_int_equal(v.kind, ROLE_REPLICA);
	assert_string_equal(v.url, "http://b:2113");
	assert_true(v.position == 5);
	assert_true(v.master_position == 9);
	assert_false(role_is_master(p->worker, NULL));
}

static void
lag_counts_events_and_ends_with_catching_up(void **state)
{
	struct place *p = *state;
	struct role_view v;

	role_set_master_position(p->agent, 268435456, 3);
	role_look(p->worker, &v);
	assert_true(v.lag == 3);
	role_raise_acked(p->agent, 268435456);
	role_look(p->worker, &v);
	assert_true(v.lag == 0);
}

static void
a_master_is_one_until_its_time_has_passed(void **state)
{
	struct place *p = *state;
	struct role_view v;
	int64_t now = clock_boot_ms();

	role_assume(p->agent, ROLE_MASTER, "http://a:2113");
	assert_false(role_is_master(p->worker, NULL));
	role_set_lease(p->agent, now + 60000);
	assert_true(role_is_master(p->worker, NULL));
	/* A new tenure begins without the time of the last one. */
	role_assume(p->agent, ROLE_MASTER, "http://a:2113");
	role_set_lease(p->agent, now - 1);
	assert_false(role_is_master(p->worker, NULL));
	role_look(p->worker, &v);
	assert_int_equal(v.kind, ROLE_NONE);
	assert_string_equal(v.url, "");
}

/* In place of the C library's: a machine that has slept. */
static int64_t slept_s;

int
clock_gettime(clockid_t clock, struct timespec *t)
{
	int r = (int)syscall(SYS_clock_gettime, clock, t);

	if (clock == CLOCK_BOOTTIME)
		t->tv_sec += slept_s;
	return r;
}

static void
a_master_that_slept_is_one_no_longer(void **state)
{
	struct place *p = *state;

	role_assume(p->agent, ROLE_MASTER, "http://a:2113");
	role_set_lease(p->agent, clock_boot_ms() + 60000);
	slept_s = 50;
	assert_true(role_is_master(p->worker, NULL));
	slept_s = 70;
	assert_false(role_is_master(p->worker, NULL));
	role_set_lease(p->agent, clock_boot_ms() + 60000);
	assert_true(role_is_master(p->worker, NULL));
	slept_s = 0;
}

static void
every_change_is_another_tenure(void **state)
{
	struct place *p = *state;
	uint64_t first, second;

	role_assume(p->agent, ROLE_MASTER, "http://a:2113");
	role_set_lease(p->agent, ROLE_FOR_EVER);
	assert_true(role_is_master(p->worker, &first));
	role_assume(p->agent, ROLE_NONE, "");
	role_assume(p->agent, ROLE_MASTER, "http://a:2113");
	role_set_lease(p->agent, ROLE_FOR_EVER);
	assert_true(role_is_master(p->worker, &second));
	assert_true(second > first);
}

static void
what_is_acked_only_grows(void **state)
{
	struct place *p = *state;

	assert_true(role_acked(p->worker) == 0);
	role_raise_acked(p->worker, 7);
	role_raise_acked(p->agent, 3);
	assert_true(role_acked(p->agent) == 7);
	role_reset(p->agent, true);
	assert_true(role_acked(p->worker) == 0);
}

static void
what_is_acked_outlasts_a_change_of_role(void **state)
{
	struct place *p = *state;

	role_assume(p->agent, ROLE_MASTER, "http://a:2113");
	role_raise_acked(p->worker, 7);
	role_assume(p->agent, ROLE_REPLICA, "http://b:2113");
	assert_int_equal(role_acked(p->worker), 7);
	role_raise_acked(p->agent, 5);
	assert_int_equal(role_acked(p->worker), 7);
}

static void
a_promise_not_to_vote_outlives_the_agent(void **state)
{
	struct place *p = *state;

	role_set_promise(p->agent, 1234);
	role_close(&p->agent);
	assert_int_equal(role_open(&p->agent, p->folder), ERR_OK);
	role_reset(p->agent, true);
	assert_int_equal(role_promise(p->agent), 1234);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		at_first_a_node_is_nothing, place_make, place_remove),
	    cmocka_unit_test_setup_teardown(
		a_replica_says_who_is_master, place_make, place_remove),
	    cmocka_unit_test_setup_teardown(
		lag_counts_events_and_ends_with_catching_up, place_make,
		place_remove),
	    cmocka_unit_test_setup_teardown(
		a_master_is_one_until_its_time_has_passed, place_make,
		place_remove),
	    cmocka_unit_test_setup_teardown(
		a_master_that_slept_is_one_no_longer, place_make, place_remove),
	    cmocka_unit_test_setup_teardown(
		every_change_is_another_tenure, place_make, place_remove),
	    cmocka_unit_test_setup_teardown(
		what_is_acked_only_grows, place_make, place_remove),
	    cmocka_unit_test_setup_teardown(
		what_is_acked_outlasts_a_change_of_role, place_make,
		place_remove),
	    cmocka_unit_test_setup_teardown(
		a_promise_not_to_vote_outlives_the_agent, place_make,
		place_remove),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
