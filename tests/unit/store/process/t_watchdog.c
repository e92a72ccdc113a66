/* Who makes progress, and who only waits for a slow machine. */
#include "config.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/clock.h"
#include "store/process/watchdog.h"
#include "tests/unit/fixtures/child.h"

#define FROM      4096
#define TIMEOUT_S 60

static int
open_file(void **state)
{
	FILE *f = tmpfile();

	*state = f;
	alarm(TIMEOUT_S); /* what waits for ever is a failure */
	return f == NULL ? -1 : 0;
}

static int
close_file(void **state)
{
	return fclose(*state);
}

/* A file description of its own: nobody sees locks of the own one. */
static int
look_into(void **state)
{
	char path[64];
	int fd;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fileno(*state));
	fd = open(path, O_RDWR | O_CLOEXEC);
	assert_true(fd >= 0);
	return fd;
}

static void
await_change(int fd, uint64_t seen)
{
	while (watchdog_read(fd, FROM) == seen)
		clock_sleep_ms(1);
}

/* Or commands that are run often would be taken for one that hangs. */
static void
who_comes_next_does_not_look_the_same(void **state)
{
	int i, others = look_into(state);
	uint64_t seen, last = 0;
	struct watchdog *b;

	for (i = 0; i < 20; i++) {
		assert_int_equal(
		    watchdog_start(&b, fileno(*state), FROM), ERR_OK);
		seen = watchdog_read(others, FROM);
		assert_true(seen != 0 && seen != last);
		last = seen;
		watchdog_stop(&b);
	}
	close(others);
}

static void
a_process_shows_that_it_runs_until_it_ends_that(void **state)
{
	int others = look_into(state);
	struct watchdog *b;
	uint64_t seen;

	assert_true(watchdog_read(others, FROM) == 0);
	assert_int_equal(watchdog_start(&b, fileno(*state), FROM), ERR_OK);
	seen = watchdog_read(others, FROM);
	assert_true(seen != 0);
	await_change(others, seen);
	watchdog_stop(&b);
	assert_true(watchdog_read(others, FROM) == 0);
	watchdog_stop(&b);
	close(others);
}

static int
start_and_stay(struct child *self, void *arg)
{
	struct watchdog *b;
	int fd = look_into(arg);

	if (watchdog_start(&b, fd, FROM) != ERR_OK)
		return 1;
	child_say(self, 'r');
	return child_hear(self);
}

static void
who_is_stopped_stands_still_and_who_goes_on_does_not(void **state)
{
	struct child c = child_start(start_and_stay, state);
	int fd = fileno(*state), status;
	struct watchdog_probe w = {0};
	uint64_t seen;

	assert_int_equal(child_hear(&c), 'r');
	kill(c.pid, SIGSTOP);
	assert_int_equal(waitpid(c.pid, &status, WUNTRACED), c.pid);
	seen = watchdog_read(fd, FROM);
	assert_true(seen != 0);
	while (watchdog_stall_ms(&w, watchdog_read(fd, FROM), clock_mono_ms()) <
	       5 * WATCHDOG_MS)
		clock_sleep_ms(5);
	assert_true(watchdog_read(fd, FROM) == seen);
	kill(c.pid, SIGCONT);
	await_change(fd, seen);
	child_kill(&c);
	assert_true(watchdog_read(fd, FROM) == 0);
}

static void
only_time_in_which_the_watcher_looks_counts(void **state)
{
	struct watchdog_probe w = {0};
	int64_t now = 1000000;

	(void)state;
	assert_true(watchdog_stall_ms(&w, 7, now) == 0);
	assert_true(watchdog_stall_ms(&w, 7, now += 20) == 20);
	assert_true(watchdog_stall_ms(&w, 7, now += 20) == 40);
	/* The whole machine slept. */
	assert_true(
	    watchdog_stall_ms(&w, 7, now += 3600000) == 40 + WATCHDOG_MS);
	assert_true(watchdog_stall_ms(&w, 8, now += 20) == 0);
	assert_true(watchdog_stall_ms(&w, 8, now += 20) == 20);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		who_comes_next_does_not_look_the_same, open_file, close_file),
	    cmocka_unit_test_setup_teardown(
		a_process_shows_that_it_runs_until_it_ends_that, open_file,
		close_file),
	    cmocka_unit_test_setup_teardown(
		who_is_stopped_stands_still_and_who_goes_on_does_not, open_file,
		close_file),
	    cmocka_unit_test(only_time_in_which_the_watcher_looks_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
