/* The time left, on a clock that the test sets. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/time_left.h"

static void
nothing_is_estimated_in_the_first_second(void **state)
{
	struct time_left t = {0};

	(void)state;
	assert_int_equal(time_left_update(&t, 0, 0), TIME_LEFT_UNKNOWN);
	assert_int_equal(time_left_update(&t, 0.05, 500), TIME_LEFT_UNKNOWN);
	assert_int_equal(time_left_update(&t, 0.1, 1000), 9);
}

static void
work_done_before_a_resume_does_not_count(void **state)
{
	struct time_left t = {0};

	(void)state;
	time_left_update(&t, 0.8, 5000);
	assert_int_equal(time_left_update(&t, 0.9, 15000), 10);
}

static void
the_estimate_follows_a_change_of_rate(void **state)
{
	struct time_left t = {0};

	(void)state;
	time_left_update(&t, 0, 0);
	assert_int_equal(time_left_update(&t, 0.5, 60000), 60);
	assert_int_equal(time_left_update(&t, 0.6, 120000), 240);
	assert_int_equal(time_left_update(&t, 0.6, 180000), TIME_LEFT_UNKNOWN);
}

static void
work_that_starts_over_is_estimated_anew(void **state)
{
	struct time_left t = {0};

	(void)state;
	time_left_update(&t, 0, 0);
	time_left_update(&t, 1, 30000);
	assert_int_equal(time_left_update(&t, 0.1, 31000), TIME_LEFT_UNKNOWN);
	assert_int_equal(time_left_update(&t, 0.2, 32000), 8);
}

static void
the_unit_fits_the_time(void **state)
{
	char text[TIME_LEFT_TEXT_SIZE];

	(void)state;
	assert_string_equal(time_left_print(text, TIME_LEFT_UNKNOWN), "");
	assert_string_equal(time_left_print(text, 119), ", about 119 s left");
	assert_string_equal(time_left_print(text, 170), ", about 3 min left");
	assert_string_equal(time_left_print(text, 7200), ", about 2 h left");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(nothing_is_estimated_in_the_first_second),
	    cmocka_unit_test(work_done_before_a_resume_does_not_count),
	    cmocka_unit_test(the_estimate_follows_a_change_of_rate),
	    cmocka_unit_test(work_that_starts_over_is_estimated_anew),
	    cmocka_unit_test(the_unit_fits_the_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
