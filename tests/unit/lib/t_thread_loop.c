#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/clock.h"
#include "lib/thread_loop.h"

#define SHORT_MS 5
#define LONG_MS  60000 /* nobody waits for it */

struct work {
	struct loop loop;
	int64_t sleep_ms;
	atomic_uint rounds;
	atomic_bool hangs;
};

static void *
work_on(void *arg)
{
	struct work *w = arg;

	do
		atomic_fetch_add(&w->rounds, 1);
	while (loop_sleep(&w->loop, w->sleep_ms));
	while (atomic_load(&w->hangs))
		clock_sleep_ms(1);
	return NULL;
}

static void
it_runs_until_it_is_stopped(void **state)
{
	struct work w = {.sleep_ms = 1};

	(void)state;
	loop_start(&w.loop, work_on, &w, "test");
	while (atomic_load(&w.rounds) < 3)
		clock_sleep_ms(1);
	loop_stop(&w.loop);
}

static void
a_stop_ends_its_sleep(void **state)
{
	struct work w = {.sleep_ms = LONG_MS};
	int64_t begun = clock_mono_ms();

	(void)state;
	assert_int_equal(loop_begin(&w.loop, work_on, &w, "test"), 0);
	loop_stop(&w.loop);
	assert_int_equal(atomic_load(&w.rounds), 1);
	assert_true(clock_mono_ms() - begun < LONG_MS);
}

static void
one_that_hangs_is_not_waited_for(void **state)
{
	struct work w = {.sleep_ms = 1, .hangs = true};

	(void)state;
	loop_start(&w.loop, work_on, &w, "test");
	assert_false(loop_stop_within(&w.loop, SHORT_MS));
	atomic_store(&w.hangs, false);
	assert_true(loop_stop_within(&w.loop, LONG_MS));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_runs_until_it_is_stopped),
	    cmocka_unit_test(a_stop_ends_its_sleep),
	    cmocka_unit_test(one_that_hangs_is_not_waited_for),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
