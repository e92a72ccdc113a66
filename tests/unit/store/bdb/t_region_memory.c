#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/regions.h"
#include "tests/unit/fixtures/store.h"

#define CREATE (O_RDWR | O_CREAT | O_EXCL)

static int
setup(void **state)
{
	*state = xcalloc(1, sizeof(struct fixture));
	fixture_make_dir(*state);
	return 0;
}

static int
teardown(void **state)
{
	regions_end();
	fixture_remove_dir(*state);
	free(*state);
	return 0;
}

static char *
path_in(const struct fixture *f, const char *name)
{
	return xasprintf("%s/%s", f->dir, name);
}

static bool
is_file(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/* What another process finds in the region: its first byte, or 0. */
static int
read_elsewhere(const char *path)
{
	int status;
	pid_t pid = fork();
	char c = 0;

	if (pid == 0) {
		int fd = regions_open(path, O_RDWR, 0);

		_exit(fd >= 0 && read(fd, &c, 1) == 1 ? c : 0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void
regions_are_told_from_other_files(void **state)
{
	static const char *const others[] = {"/d/__db.rep.gen", "/d/__db.0011",
	    "/d/__db.01", "/d/events.db", "/d/__db.register", "/__db.001/x"};
	size_t i;

	(void)state;
	assert_true(regions_names_one("/d/__db.001"));
	for (i = 0; i < ARRAY_SIZE(others); i++)
		assert_false(regions_names_one(others[i]));
}

static void
what_one_process_makes_others_reach_until_it_ends(void **state)
{
	struct fixture *f = *state;
	char *path = path_in(f, "__db.001");
	int fd;

	assert_true(regions_begin(f->dir));
	fd = regions_open(path, CREATE, 0600);
	assert_int_equal(write(fd, "x", 1), 1);
	close(fd);
	assert_false(is_file(path));
	assert_int_equal(read_elsewhere(path), 'x');
	assert_false(regions_are_out_of_reach(f->dir));
	assert_int_equal(regions_open(path, CREATE, 0600), -1);
	assert_int_equal(errno, EEXIST);
	regions_end();
	assert_int_equal(read_elsewhere(path), 0);
	assert_int_equal(regions_open(path, O_RDWR, 0), -1);
	assert_int_equal(errno, ENOENT);
	assert_false(regions_are_out_of_reach(f->dir));
	free(path);
}

/* In another container the same link leads to what somebody has open there. */
static void
a_link_to_something_else_is_not_followed(void **state)
{
	struct fixture *f = *state;
	char *path = path_in(f, "__db.001"), *other = path_in(f, "other");
	int fd = open(other, O_RDWR | O_CREAT, 0600);
	char *text = xasprintf("/proc/%d/fd/%d", (int)getpid(), fd);

	assert_int_equal(symlink(text, path), 0);
	assert_int_equal(regions_open(path, O_RDWR, 0), -1);
	assert_int_equal(errno, EXDEV);
	assert_true(regions_are_out_of_reach(f->dir));
	close(fd);
	assert_true(regions_are_out_of_reach(f->dir));
	assert_true(regions_begin(f->dir));
	assert_false(regions_are_out_of_reach(f->dir));
	free(text);
	free(other);
	free(path);
}

static void
a_copy_does_not_get_the_memory_of_its_original(void **state)
{
	struct fixture *f = *state, copy = {0};
	char *path = path_in(f, "__db.001"), *copied, target[64] = "";
	int fd;

	assert_true(regions_begin(f->dir));
	fd = regions_open(path, CREATE, 0600);
	assert_int_equal(write(fd, "x", 1), 1);
	close(fd);
	fixture_make_dir(&copy);
	copied = path_in(&copy, "__db.001");
	assert_true(readlink(path, target, sizeof(target) - 1) > 0);
	assert_int_equal(symlink(target, copied), 0);
	assert_int_equal(regions_open(copied, O_RDWR, 0), -1);
	assert_int_equal(errno, EXDEV);
	assert_int_equal(regions_held(copy.dir), 0);
	assert_true(regions_held(f->dir) > 0);
	fixture_remove_dir(&copy);
	free(copied);
	free(path);
}

static void
who_refuses_gets_files(void **state)
{
	struct fixture *f = *state;
	char *path = path_in(f, "__db.001");

	assert_int_equal(files_write(f->dir, DATA_REGIONS_IN_FILES, ""), 0);
	assert_false(regions_begin(f->dir));
	close(regions_open(path, CREATE, 0600));
	assert_true(is_file(path));
	regions_end();
	assert_true(is_file(path));
	free(path);
}

#define IN_DIR(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(regions_are_told_from_other_files),
	    IN_DIR(what_one_process_makes_others_reach_until_it_ends),
	    IN_DIR(a_link_to_something_else_is_not_followed),
	    IN_DIR(a_copy_does_not_get_the_memory_of_its_original),
	    IN_DIR(who_refuses_gets_files),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
