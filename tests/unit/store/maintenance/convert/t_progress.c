#include "config.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/maintenance/convert/progress.h"
#include "tests/unit/fixtures/store.h"

#define HOUR_MS (60 * 60 * 1000)

/* What a report logs, in a conversion that began an hour ago. */
static const char *
report(enum convert_phase phase, double done)
{
	static char text[256];
	const int64_t began = clock_mono_ms() - HOUR_MS;
	struct convert_progress p = {.logged_ms = began};
	const int saved = dup(STDERR_FILENO);
	FILE *file = tmpfile();

	assert_non_null(file);
	time_left_update(&p.estimate, 0, began);
	log_init("test", LOG_LEVEL_INFO);
	dup2(fileno(file), STDERR_FILENO);
	convert_progress_report(&p, phase, done);
	dup2(saved, STDERR_FILENO);
	close(saved);
	rewind(file);
	text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
	fclose(file);
	return text;
}

static void
the_log_has_the_phase_and_the_share_of_all_work(void **state)
{
	(void)state;
	assert_non_null(strstr(report(PHASE_PAGES, 1),
	    "checking the old files; 25 % done, about"));
	assert_non_null(strstr(report(PHASE_VERIFY, 1),
	    "verifying the new store; 100 % done, about 0 s left"));
}

static void
no_time_is_guessed_before_any_work_is_done(void **state)
{
	(void)state;
	assert_string_equal(report(PHASE_PAGES, 0), "");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_log_has_the_phase_and_the_share_of_all_work),
	    cmocka_unit_test(no_time_is_guessed_before_any_work_is_done),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
