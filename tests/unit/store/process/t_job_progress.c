/* Long jobs, as another process sees them. */
#include "config.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/process/job_progress.h"

static int
make_folder(void **state)
{
	*state = xstrdup("/tmp/t_job_progress.XXXXXX");
	return mkdtemp(*state) == NULL;
}

static int
remove_folder(void **state)
{
	files_remove(*state, DATA_JOBS);
	rmdir(*state);
	free(*state);
	return 0;
}

/* -1: it does not run. */
static int
percent_of(const char *dir, enum job_kind kind)
{
	const struct job_status s = job_progress_read(dir, kind);

	return s.is_running ? (int)(s.ratio * 100) : -1;
}

static void
a_job_is_listed_until_it_ends(void **state)
{
	struct job_progress *p = job_progress_begin(*state, JOB_VERIFY);

	assert_int_equal(percent_of(*state, JOB_VERIFY), 0);
	job_progress_update(p, 1, 4);
	assert_int_equal(percent_of(*state, JOB_VERIFY), 25);
	assert_int_equal(percent_of(*state, JOB_PURGE), -1);
	job_progress_end(&p);
	assert_int_equal(percent_of(*state, JOB_VERIFY), -1);
}

static void
a_killed_job_is_not_listed(void **state)
{
	const pid_t child = fork();
	int status, before;

	assert_true(child >= 0);
	if (child == 0) {
		job_progress_update(job_progress_begin(*state, JOB_MOVE), 1, 2);
		raise(SIGSTOP);
		_exit(1);
	}
	waitpid(child, &status, WUNTRACED);
	before = percent_of(*state, JOB_MOVE);
	kill(child, SIGKILL);
	waitpid(child, &status, 0);
	assert_int_equal(before, 50);
	assert_int_equal(percent_of(*state, JOB_MOVE), -1);
}

static void
a_second_job_of_a_kind_is_shown_after_the_first(void **state)
{
	struct job_progress *first = job_progress_begin(*state, JOB_BACKUP);
	struct job_progress *second;

	job_progress_update(first, 3, 4);
	second = job_progress_begin(*state, JOB_BACKUP);
	assert_int_equal(percent_of(*state, JOB_BACKUP), 75);
	job_progress_end(&first);
	job_progress_update(second, 1, 4);
	assert_int_equal(percent_of(*state, JOB_BACKUP), 25);
	job_progress_end(&second);
}

#define IN_FOLDER(test) \
	cmocka_unit_test_setup_teardown(test, make_folder, remove_folder)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_FOLDER(a_job_is_listed_until_it_ends),
	    IN_FOLDER(a_killed_job_is_not_listed),
	    IN_FOLDER(a_second_job_of_a_kind_is_shown_after_the_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
