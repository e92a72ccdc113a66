#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/alloc.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "lib/files/files.h"
#include "store/bdb/env.h"
#include "store/bdb/env_log.h"
#include "tests/unit/fixtures/store.h"

#define LARGE_BYTES ((size_t)1 << 20)
#define SOME_EVENTS 9  /* fill a quarter of a log file, and not half of it */
#define MANY_EVENTS 26 /* and the rest of it */

/* In place of the C library's. */
int fsync(int fd);
ssize_t pwrite(int fd, const void *p, size_t n, off_t at);

static int sync_error;   /* of the next flush of a folder */
static int write_error;  /* of the next write */
static size_t write_max; /* so much is written at once; 0: all */

int
fsync(int fd)
{
	if (sync_error == 0)
		return (int)syscall(SYS_fsync, fd);
	errno = sync_error;
	sync_error = 0;
	return -1;
}

ssize_t
pwrite(int fd, const void *p, size_t n, off_t at)
{
	if (write_error != 0) {
		errno = write_error;
		write_error = 0;
		return -1;
	}
	if (write_max > 0 && n > write_max)
		n = write_max;
	return syscall(SYS_pwrite64, fd, p, n, at);
}

static bool
look(const struct fixture *f, const char *name, struct stat *st)
{
	char *path = xasprintf("%s/%s", f->dir, name);
	bool is_there = stat(path, st) == 0;

	free(path);
	return is_there;
}

static bool
take(const struct fixture *f, const char *name)
{
	char *path = xasprintf("%s/%s", f->dir, name);
	bool is_new = env_take_spare_log(path);

	free(path);
	return is_new;
}

static void
check_zeros(const struct fixture *f, const char *name, size_t n)
{
	char *path = xasprintf("%s/%s", f->dir, name), c;
	int fd = open(path, O_RDONLY);
	size_t i;

	assert_true(fd >= 0);
	for (i = 0; i < n; i += 509) {
		assert_int_equal(pread(fd, &c, 1, (off_t)i), 1);
		assert_int_equal(c, 0);
	}
	close(fd);
	free(path);
}

static void
a_spare_is_whole(void **state)
{
	const size_t n = ((size_t)2 << 20) + 5;
	struct fixture *f = *state;
	struct stat st;

	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	write_max = 70000;
	assert_int_equal(env_make_spare_log(f->dir, DATA_SPARE_LOG, n), 0);
	write_max = 0;
	assert_true(files_have(f->dir, DATA_SPARE_LOG));
	assert_true(look(f, "spare-log", &st));
	assert_int_equal(st.st_size, n);
	assert_true((size_t)st.st_blocks * 512 >= n);
	assert_int_equal(st.st_mode & 07777, 0600);
	check_zeros(f, "spare-log", n);
	assert_int_equal(files_remove(f->dir, DATA_SPARE_LOG), 0);
}

static void
what_is_not_whole_is_no_spare(void **state)
{
	struct fixture *f = *state;
	struct stat st;

	write_error = ENOSPC;
	assert_int_equal(
	    env_make_spare_log(f->dir, DATA_SPARE_LOG, 100), ENOSPC);
	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	assert_false(look(f, "spare-log.part", &st));
	write_error = EINTR;
	assert_int_equal(env_make_spare_log(f->dir, DATA_SPARE_LOG, 100), 0);
	assert_true(files_have(f->dir, DATA_SPARE_LOG));
	assert_int_equal(files_remove(f->dir, DATA_SPARE_LOG), 0);
}

static void
it_is_taken_for_a_log_file_that_is_not_there(void **state)
{
	struct fixture *f = *state;
	struct stat st;
	char *path;

	assert_true(take(f, "log.0000000077"));
	assert_false(look(f, "log.0000000077", &st));
	assert_int_equal(env_make_spare_log(f->dir, DATA_SPARE_LOG, 100), 0);
	assert_false(take(f, "log.0000000001"));
	assert_false(take(f, "other.db"));
	assert_false(take(f, "other-log.0000000077"));
	assert_true(files_have(f->dir, DATA_SPARE_LOG));
	assert_true(take(f, "log.0000000077"));
	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	assert_true(look(f, "log.0000000077", &st));
	assert_int_equal(st.st_size, 100);
	path = xasprintf("%s/log.0000000077", f->dir);
	assert_int_equal(unlink(path), 0);
	free(path);
}

static void
it_is_made_when_a_log_file_fills_and_large_flushes_end(void **state)
{
	struct fixture *f = *state;
	struct stat spare, st;

	assert_int_equal(env_prepare_log(f->env), ERR_OK);
	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	fixture_fill(f, "s", SOME_EVENTS, LARGE_BYTES);
	assert_int_equal(env_prepare_log(f->env), ERR_OK);
	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	assert_int_equal(env_prepare_log(f->env), ERR_OK);
	assert_true(look(f, "spare-log", &spare));
	assert_int_equal(env_prepare_log(f->env), ERR_OK);
	assert_false(look(f, "log.0000000002", &st));

	fixture_fill(f, "s", MANY_EVENTS, LARGE_BYTES);
	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	assert_true(look(f, "log.0000000002", &st));
	assert_int_equal(st.st_ino, spare.st_ino);
	assert_int_equal(st.st_size, spare.st_size);
}

static void
recover(struct fixture *f)
{
	env_abandon(&f->env);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
}

static void
what_is_in_it_is_recovered(void **state)
{
	struct fixture *f = *state;

	env_panic(f->env);
	recover(f);
	assert_int_equal(fixture_end(f), SOME_EVENTS + MANY_EVENTS);
}

/* How many bytes this process has written; -1: the kernel does not say. */
static long long
count_written(void)
{
	FILE *io = fopen("/proc/self/io", "re");
	long long n = 0;

	if (io == NULL)
		return -1;
	assert_int_equal(fscanf(io, "rchar: %*d wchar: %lld", &n), 1);
	fclose(io);
	return n;
}

/* As a power failure may leave it: a later block was written, and no other. */
static void
recovery_clears_what_lies_behind_the_end_and_no_more(void **state)
{
	const off_t junk_at = 8 << 20;
	struct fixture *f = *state;
	long long before = count_written();
	char *path = xasprintf("%s/log.0000000002", f->dir), c = 'x';
	int fd = open(path, O_RDWR);

	assert_int_equal(pwrite(fd, &c, 1, junk_at), 1);
	env_panic(f->env);
	recover(f);
	if (before >= 0)
		assert_in_range(count_written() - before, 1 << 20, 16 << 20);
	assert_int_equal(pread(fd, &c, 1, junk_at), 1);
	assert_int_equal(c, 0);
	assert_int_equal(fixture_end(f), SOME_EVENTS + MANY_EVENTS);
	close(fd);
	free(path);
}

/* The first call finds the large flushes, and the second that they have ended.
 */
static enum err
prepare_after_filling(struct fixture *f)
{
	assert_int_equal(env_prepare_log(f->env), ERR_OK);
	return env_prepare_log(f->env);
}

/* Nobody may write to a file that a power failure takes away. */
static void
a_name_that_is_not_flushed_ends_it(void **state)
{
	struct fixture *f = *state;
	struct append a;

	fixture_fill(f, "s", SOME_EVENTS, LARGE_BYTES);
	assert_int_equal(prepare_after_filling(f), ERR_OK);
	assert_true(files_have(f->dir, DATA_SPARE_LOG));
	sync_error = EIO;
	a = fixture_fill(f, "s", MANY_EVENTS, LARGE_BYTES);
	assert_int_equal(sync_error, 0);
	assert_int_not_equal(a.outcome, ERR_OK);
	assert_false(env_is_sound(f->env));
	recover(f);
	assert_int_equal(fixture_end(f), 2 * SOME_EVENTS + MANY_EVENTS);
}

static void
a_failed_write_is_no_reason_to_stop(void **state)
{
	struct fixture *f = *state;

	fixture_fill(f, "s", SOME_EVENTS, LARGE_BYTES);
	write_error = ENOSPC;
	assert_int_equal(prepare_after_filling(f), ERR_DISK_FULL);
	assert_false(files_have(f->dir, DATA_SPARE_LOG));
	fixture_fill(f, "s", MANY_EVENTS, LARGE_BYTES);
	assert_int_equal(f->failure, ERR_OK);
	assert_true(env_is_sound(f->env));
}

/* Make a file of 4 MiB.  The caller frees its path. */
static char *
make_large(const struct fixture *f)
{
	assert_int_equal(env_make_spare_log(f->dir, "old", 4 * LARGE_BYTES), 0);
	return xasprintf("%s/old", f->dir);
}

/* Remove the file, and return the size that it has when it is closed. */
static off_t
size_after_removal(const struct fixture *f, int flags)
{
	char *path = make_large(f);
	int fd = open(path, flags);
	struct stat st;

	assert_int_equal(
	    disposal_remove_gradually(path, PERMIT_CHECKPOINTED), 0);
	assert_false(look(f, "old", &st));
	assert_int_equal(fstat(fd, &st), 0);
	close(fd);
	free(path);
	return st.st_size;
}

/* A descriptor with O_PATH cannot read, so it does not count as a reader. */
static void
an_old_file_is_freed_in_pieces(void **state)
{
	assert_int_equal(size_after_removal(*state, O_PATH), 0);
}

static void
an_old_file_stays_whole_for_its_reader(void **state)
{
	assert_int_equal(size_after_removal(*state, O_RDONLY), 4 * LARGE_BYTES);
}

static void
an_old_file_stays_whole_under_another_name(void **state)
{
	struct fixture *f = *state;
	char *path = make_large(f), *other = xasprintf("%s/other", f->dir);
	struct stat st;

	assert_int_equal(link(path, other), 0);
	assert_int_equal(
	    disposal_remove_gradually(path, PERMIT_CHECKPOINTED), 0);
	assert_true(look(f, "other", &st));
	assert_int_equal(st.st_size, 4 * LARGE_BYTES);
	free(path);
	free(other);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_spare_is_whole),
	    cmocka_unit_test(what_is_not_whole_is_no_spare),
	    cmocka_unit_test(it_is_taken_for_a_log_file_that_is_not_there),
	    cmocka_unit_test(
		it_is_made_when_a_log_file_fills_and_large_flushes_end),
	    cmocka_unit_test(what_is_in_it_is_recovered),
	    cmocka_unit_test(
		recovery_clears_what_lies_behind_the_end_and_no_more),
	    cmocka_unit_test(a_name_that_is_not_flushed_ends_it),
	    cmocka_unit_test(a_failed_write_is_no_reason_to_stop),
	    cmocka_unit_test(an_old_file_is_freed_in_pieces),
	    cmocka_unit_test(an_old_file_stays_whole_for_its_reader),
	    cmocka_unit_test(an_old_file_stays_whole_under_another_name),
	};

	return cmocka_run_group_tests(
	    tests, fixture_env_setup_sync, fixture_env_teardown);
}
