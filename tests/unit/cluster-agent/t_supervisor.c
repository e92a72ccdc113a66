#include "config.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <time.h>

#include "cluster-agent/recovery_custodian.h"
#include "cluster-agent/supervisor.h"
#include "lib/config/conf.h"
#include "tests/unit/fixtures/store.h"

#define MAX_STARTS   100
#define MAX_PAUSES   8
#define MAX_PAUSE_MS 10000 /* that a node may be left without its agent */

/* What the supervisor did; its time does not pass. */
static struct {
	int status; /* with which each child ends at once */
	int starts;
	int64_t pauses[MAX_PAUSES];
	size_t npauses;
} seen;

/* In place of the agent's: the child of the supervisor. */
int
custodian_run(const struct conf *conf, struct start_memory *memory)
{
	(void)memory;
	(void)conf;
	return seen.status;
}

/*
 * In place of the C library's, by which the supervisor waits: while it has a
 * child, for its end, and else it pauses.  After enough of either it is told to
 * stop.
 */
int
sigtimedwait(const sigset_t *set, siginfo_t *info, const struct timespec *t)
{
	siginfo_t child;

	(void)set;
	(void)info;
	if (waitid(P_ALL, 0, &child, WEXITED | WNOWAIT) == 0)
		seen.starts++;
	else
		seen.pauses[seen.npauses++] =
		    t->tv_sec * 1000 + t->tv_nsec / 1000000;
	if (seen.starts == MAX_STARTS || seen.npauses == MAX_PAUSES)
		return SIGTERM;
	errno = EAGAIN;
	return -1;
}

static void
supervise_with_exit_status(int status)
{
	struct fixture f;
	struct conf conf = {.data = f.dir};

	fixture_make_dir(&f);
	seen.status = status;
	seen.starts = 0;
	seen.npauses = 0;
	supervisor_run(&conf);
	fixture_remove_dir(&f);
}

static void
a_child_that_dies_at_once_is_started_again_later_and_later(void **state)
{
	size_t i;

	(void)state;
	supervise_with_exit_status(EX_UNAVAILABLE);
	assert_int_equal(seen.npauses, MAX_PAUSES);
	assert_int_equal(seen.starts, MAX_PAUSES);
	assert_true(seen.pauses[0] > 0);
	for (i = 1; i < MAX_PAUSES; i++)
		assert_true(seen.pauses[i] >= seen.pauses[i - 1]);
	assert_true(seen.pauses[MAX_PAUSES - 1] > seen.pauses[0]);
	assert_true(seen.pauses[MAX_PAUSES - 1] <= MAX_PAUSE_MS);
}

static void
a_child_that_asks_for_a_restart_is_started_at_once(void **state)
{
	(void)state;
	supervise_with_exit_status(EX_TEMPFAIL);
	assert_int_equal(seen.starts, MAX_STARTS);
	assert_int_equal(seen.npauses, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		a_child_that_dies_at_once_is_started_again_later_and_later),
	    cmocka_unit_test(
		a_child_that_asks_for_a_restart_is_started_at_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
