#include "config.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <time.h>

#include "cluster-agent/custodian.h"
#include "cluster-agent/supervisor.h"
#include "lib/config/conf.h"
#include "tests/unit/fixtures/store.h"

#define MOST_STARTS 100
#define MOST_RESTS  8
#define LONGEST_MS  10000 /* that a node may be left without its agent */

/* What the supervisor did; its time does not pass. */
static struct {
	int status; /* with which each child ends at once */
	int starts;
	int64_t rests[MOST_RESTS];
	size_t nrests;
} seen;

/* In place of the agent's: the child of the supervisor. */
int
custodian_run(const struct conf *conf)
{
	(void)conf;
	return seen.status;
}

/*
 * In place of the C library's, by which the supervisor waits: while it has a
 * child, for its end, and else it rests.  After enough of either it is told to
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
		seen.rests[seen.nrests++] =
		    t->tv_sec * 1000 + t->tv_nsec / 1000000;
	if (seen.starts == MOST_STARTS || seen.nrests == MOST_RESTS)
		return SIGTERM;
	errno = EAGAIN;
	return -1;
}

static void
supervise_those_who_end_with(int status)
{
	struct fixture f;
	struct conf conf = {.data = f.dir};

	fixture_make_dir(&f);
	seen.status = status;
	seen.starts = 0;
	seen.nrests = 0;
	supervisor_run(&conf);
	fixture_remove_dir(&f);
}

static void
who_dies_at_once_is_started_again_later_and_later(void **state)
{
	size_t i;

	(void)state;
	supervise_those_who_end_with(EX_UNAVAILABLE);
	assert_int_equal(seen.nrests, MOST_RESTS);
	assert_int_equal(seen.starts, MOST_RESTS);
	assert_true(seen.rests[0] > 0);
	for (i = 1; i < MOST_RESTS; i++)
		assert_true(seen.rests[i] >= seen.rests[i - 1]);
	assert_true(seen.rests[MOST_RESTS - 1] > seen.rests[0]);
	assert_true(seen.rests[MOST_RESTS - 1] <= LONGEST_MS);
}

static void
who_wants_to_begin_anew_is_started_at_once(void **state)
{
	(void)state;
	supervise_those_who_end_with(EX_TEMPFAIL);
	assert_int_equal(seen.starts, MOST_STARTS);
	assert_int_equal(seen.nrests, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(who_dies_at_once_is_started_again_later_and_later),
	    cmocka_unit_test(who_wants_to_begin_anew_is_started_at_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
