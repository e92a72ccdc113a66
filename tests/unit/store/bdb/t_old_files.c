#include "config.h"

#include <sys/stat.h>

#include "store/bdb/env.h"
#include "store/bdb/purge/old_files.h"
#include "tests/unit/fixtures/store.h"

#define REWRITTEN_TABLES 3

static void
replaced_files_stay_allocated_until_they_are_closed(void **state)
{
	struct fixture *f = *state;
	const struct env_options o = {.dir = f->dir, .recover = true};
	struct old_files old;
	struct stat st;
	size_t i;

	fixture_fill(f, "s", 10, 100);
	old_files_open(&old, f->env);
	assert_true(old.n >= REWRITTEN_TABLES);
	assert_int_equal(env_reopen(f->env, &o), ERR_OK);
	for (i = 0; i < old.n; i++) {
		assert_int_equal(fstat(old.fds[i], &st), 0);
		assert_int_equal(st.st_nlink, 0);
		assert_true(st.st_size > 0);
	}
	old_files_close(&old);
	while (i > 0)
		assert_int_equal(fstat(old.fds[--i], &st), -1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(replaced_files_stay_allocated_until_they_are_closed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
