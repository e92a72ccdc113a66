#include "config.h"

#include <time.h>

#include "store/maintenance/scavenge.h"
#include "tests/unit/fixtures/store.h"

#define HIDDEN 5000 /* events, for several transactions */

/* How often a pass asked whether to continue, and how often it slept before. */
struct course {
	struct fixture *f;
	bool is_busy; /* an append comes between any two transactions */
	unsigned int calls, rested;
};

static unsigned int naps;

/* In place of the C library's, by which a pass rests. */
int
nanosleep(const struct timespec *wanted, struct timespec *left)
{
	(void)wanted;
	(void)left;
	naps++;
	return 0;
}

static bool
proceed(void *arg, const struct scavenge *so_far)
{
	struct course *c = arg;

	(void)so_far;
	c->calls++;
	c->rested += naps > 0;
	if (c->is_busy)
		fixture_fill(c->f, "busy", 1, 10);
	naps = 0;
	return true;
}

static struct course
scavenge(struct fixture *f, bool is_busy)
{
	struct course c = {.f = f, .is_busy = is_busy};
	struct scavenge s = {.go_on = proceed, .arg = &c};

	fixture_describe(f, "s", "{\"$maxCount\":1}");
	fixture_fill(f, "s", HIDDEN + 1, 100);
	naps = 0;
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_true(s.events >= HIDDEN);
	assert_true(c.calls >= 5);
	return c;
}

/* What comes after a transaction shows in the next one. */
static void
while_appends_come_it_rests_between_transactions(void **state)
{
	struct course c = scavenge(*state, true);

	assert_true(c.rested + 2 >= c.calls);
}

/* It cannot know at first that nobody is there. */
static void
with_nobody_else_there_it_does_not_rest(void **state)
{
	struct course c = scavenge(*state, false);

	assert_true(c.rested <= 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		while_appends_come_it_rests_between_transactions,
		fixture_env_setup, fixture_env_teardown),
	    cmocka_unit_test_setup_teardown(
		with_nobody_else_there_it_does_not_rest, fixture_env_setup,
		fixture_env_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
