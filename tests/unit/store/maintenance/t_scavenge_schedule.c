#include "config.h"

#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "store/maintenance/scavenge_schedule.h"
#include "tests/unit/fixtures/store.h"

#define MINUTE (INT64_C(60) * CLOCK_TICKS_PER_S)

static struct cron
parsed(const char *text)
{
	struct cron c;
	const char *why;

	assert_true(cron_parse(&c, slice_str(text), &why));
	return c;
}

static int64_t
ticks_of(const char *time)
{
	int64_t ticks;

	assert_true(clock_parse(&ticks, slice_str(time)));
	return ticks;
}

static void
the_next_match_is_in_local_time(void **state)
{
	static const char *const rows[][3] = {
	    {"* * * * *", "2026-01-01T00:00:00Z", "2026-01-01T00:01Z"},
	    {"5/20 * * * *", "2026-01-01T00:25:30Z", "2026-01-01T00:45Z"},
	    {"00 06 * * sat", "2026-12-29T12:00Z", "2027-01-02T06:00+01:00"},
	    {"0 0 13 * Fri", "2026-03-14T00:00Z", "2026-11-13T00:00+01:00"},
	    {"0 0 29 Feb 0", "2026-01-01T00:00Z", "2032-02-29T00:00+01:00"},
	    /* After the shortest day, and after the longest. */
	    {"0 0 * * 1", "2026-03-28T12:00Z", "2026-03-30T00:00+02:00"},
	    {"0 0 * * 1", "2026-10-24T12:00Z", "2026-10-26T00:00+01:00"},
	};
	struct cron c;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(rows); i++) {
		c = parsed(rows[i][0]);
		assert_int_equal(
		    cron_next(&c, ticks_of(rows[i][1]) / CLOCK_TICKS_PER_S),
		    ticks_of(rows[i][2]) / CLOCK_TICKS_PER_S);
	}
}

static void
malformed_schedules_are_refused(void **state)
{
	static const char *const texts[] = {"", "* * * *", "* * * * * *",
	    "60 * * * *", "* * 0 * *", "* * * * 7", "1, * * * *", "1- * * * *",
	    "-1 * * * *", "*/0 * * * *", "*/ * * * *", "1-2-3 * * * *",
	    "* * * Mayo *", "99999999999999999999 * * * *", "* * 30 2 *",
	    "@daily"};
	struct cron c;
	const char *why;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(texts); i++)
		assert_false(cron_parse(&c, slice_str(texts[i]), &why));
}

static void
a_cycle_may_be_a_little_late_and_is_then_skipped(void **state)
{
	const int64_t due = ticks_of("2026-01-01T06:00Z");
	struct scavenge_schedule a = {.has_schedule = true,
	    .cron = parsed("0 * * * *"),
	    .step = SCHEDULE_COMPLETED};

	(void)state;
	assert_int_equal(scavenge_schedule_delay(&a, due - 1), 1);
	assert_int_equal(scavenge_schedule_delay(&a, due + 9 * MINUTE), 0);
	assert_int_equal(
	    scavenge_schedule_delay(&a, due + 11 * MINUTE), 49 * MINUTE);
	a.changed = due + 1;
	assert_int_equal(
	    scavenge_schedule_delay(&a, due + MINUTE), 59 * MINUTE);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_next_match_is_in_local_time),
	    cmocka_unit_test(malformed_schedules_are_refused),
	    cmocka_unit_test(a_cycle_may_be_a_little_late_and_is_then_skipped),
	};

	setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
	tzset();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
