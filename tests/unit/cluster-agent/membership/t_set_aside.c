/* tests/rillctl/test_set_aside.py has the same for real stores. */
#include "config.h"

#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster-agent/membership/set_aside.h"
#include "lib/alloc.h"
#include "lib/files/aside_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "tests/unit/fixtures/store.h"

#define OPEN_FOLDERS 8

static size_t
count_files(const char *pattern)
{
	glob_t found = {0};
	const size_t n =
	    glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0;

	globfree(&found);
	return n;
}

static void
touch(const char *path)
{
	assert_int_equal(files_write(".", path, "x"), 0);
}

static void
make_folder(const char *path)
{
	assert_int_equal(files_make_dir(path), 0);
}

static void
a_store_moves_at_the_next_start_and_only_then(void **state)
{
	(void)state;
	touch("purged");
	touch("segment-000000000000-000000000020-00000000000000ab.db");
	touch("move.json");
	make_folder("moving");
	touch("moving/staged");
	assert_int_equal(set_aside_request(".", "why"), ERR_OK);
	assert_true(files_have(".", "streams.db"));
	assert_int_equal(set_aside_finish("."), ERR_OK);
	assert_int_equal(count_files("set-aside/*Z/streams.db"), 1);
	assert_int_equal(count_files("set-aside/*Z/segment-*.db"), 1);
	assert_int_equal(count_files("set-aside/*Z/raft-log/*.log"), 2);
	assert_false(
	    files_have(".", "purged") || files_have(".", "moving/staged"));
	assert_true(
	    files_have(".", "raft/state") && files_have(".", "move.json"));

	touch("streams.db");
	assert_int_equal(set_aside_finish("."), ERR_OK);
	assert_true(files_have(".", "streams.db"));
}

static void
each_log_gets_a_folder_and_the_store_stays(void **state)
{
	(void)state;
	assert_int_equal(set_aside_log(".", "first"), ERR_OK);
	assert_int_equal(set_aside_log(".", "there is none"), ERR_OK);
	touch("raft/1.log");
	assert_int_equal(set_aside_log(".", "second"), ERR_OK);
	assert_int_equal(aside_folder_count("."), 2);
	assert_int_equal(count_files("set-aside/*/raft-log/*.log"), 3);
	assert_true(
	    files_have(".", "streams.db") && files_have(".", "raft/state"));
}

/* What is left of it could pass for a whole log. */
static void
the_next_start_moves_the_rest_of_a_log(void **state)
{
	(void)state;
	make_folder("set-aside");
	make_folder("set-aside/pending-log");
	make_folder("set-aside/pending-log/raft-log");
	make_folder("set-aside/pending-log/raft-log/9.log");
	assert_int_equal(set_aside_log(".", "why"), ERR_IO);
	assert_int_equal(rmdir("set-aside/pending-log/raft-log/9.log"), 0);
	assert_int_equal(set_aside_finish("."), ERR_OK);
	assert_int_equal(count_files("set-aside/*Z/raft-log/*.log"), 2);
}

static void
half_a_request_is_none(void **state)
{
	(void)state;
	make_folder("set-aside");
	make_folder("set-aside/pending-store");
	touch("set-aside/pending-store/reason.new");
	assert_int_equal(set_aside_finish("."), ERR_OK);
	assert_int_equal(count_files("set-aside/*"), 0);
	assert_true(files_have(".", "streams.db"));
}

static int
setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	log_init("test", LOG_LEVEL_ERROR);
	fixture_make_dir(f);
	*state = f;
	assert_int_equal(chdir(f->dir), 0);
	make_folder("raft");
	touch("raft/state");
	touch("raft/1.log");
	touch("raft/9.log");
	touch("streams.db");
	return 0;
}

static int
remove_entry(const char *path, const struct stat *st, int kind, struct FTW *at)
{
	(void)st;
	(void)kind;
	(void)at;
	return remove(path);
}

static int
teardown(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(chdir(".."), 0);
	assert_int_equal(
	    nftw(f->dir, remove_entry, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS), 0);
	free(f);
	return 0;
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		a_store_moves_at_the_next_start_and_only_then, setup, teardown),
	    cmocka_unit_test_setup_teardown(
		each_log_gets_a_folder_and_the_store_stays, setup, teardown),
	    cmocka_unit_test_setup_teardown(
		the_next_start_moves_the_rest_of_a_log, setup, teardown),
	    cmocka_unit_test_setup_teardown(
		half_a_request_is_none, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
