#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/array_size.h"
#include "store/bdb/env.h"
#include "store/bdb/env_io.h"
#include "store/bdb/handles.h"
#include "store/bdb/tables/streams.h"
#include "tests/unit/fixtures/store.h"

/* In place of the C library's, also for Berkeley DB. */
int fdatasync(int fd);
ssize_t pwrite(int fd, const void *p, size_t n, off_t offset);
ssize_t write(int fd, const void *p, size_t n);

static int flush_error;      /* of the next flush */
static int write_error;      /* of all writes from now on */
static unsigned int flushes; /* so far */
static int range_error;      /* of all waits for a part of a file */
static unsigned int waits;   /* for such parts, so far */

int
sync_file_range(int fd, off64_t offset, off64_t n, unsigned int flags)
{
	(void)fd, (void)offset, (void)n;
	if ((flags & SYNC_FILE_RANGE_WAIT_AFTER) == 0)
		return 0;
	waits++;
	errno = range_error;
	return range_error == 0 ? 0 : -1;
}

int
fdatasync(int fd)
{
	flushes++;
	if (flush_error == 0)
		return (int)syscall(SYS_fdatasync, fd);
	errno = flush_error;
	flush_error = 0;
	return -1;
}

ssize_t
pwrite(int fd, const void *p, size_t n, off_t offset)
{
	if (write_error == 0)
		return syscall(SYS_pwrite64, fd, p, n, offset);
	errno = write_error;
	return -1;
}

ssize_t
write(int fd, const void *p, size_t n)
{
	if (write_error == 0 || fd <= STDERR_FILENO)
		return syscall(SYS_write, fd, p, n);
	errno = write_error;
	return -1;
}

static void
recover(struct fixture *f)
{
	flush_error = write_error = range_error = 0;
	env_abandon(&f->env);
	assert_int_equal(fixture_env_open(f), ERR_OK);
}

/* What is there is whole, and it can be written to. */
static void
check_usable(struct fixture *f)
{
	struct append a = fixture_post(f, "after", EXPECT_ANY, "z");

	assert_int_equal(a.outcome, ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_failed_flush_is_the_last(void **state)
{
	struct fixture *f = *state;

	fixture_post(f, "s", EXPECT_ANY, "a");
	flush_error = EIO;
	fixture_post(f, "s", EXPECT_ANY, "b");
	assert_int_equal(f->failure, ERR_RECOVERY);
	assert_true(env_panicked(f->env));
	assert_false(env_is_sound(f->env));
	/* The next would succeed, on a log that may have a hole. */
	fixture_post(f, "s", EXPECT_ANY, "c");
	assert_int_equal(f->failure, ERR_RECOVERY);
	recover(f);
	assert_int_equal(fixture_ids(f, "s")[0], 'a');
	check_usable(f);
}

static void
an_interrupted_flush_is_repeated(void **state)
{
	struct fixture *f = *state;

	flush_error = EINTR;
	fixture_post(f, "i", EXPECT_ANY, "a");
	assert_int_equal(f->failure, ERR_OK);
	assert_true(env_is_sound(f->env));
	check_usable(f);
}

static void
a_failed_flush_of_a_table_ends_the_checkpoint(void **state)
{
	struct fixture *f = *state;

	fixture_post(f, "t", EXPECT_ANY, "abc");
	flush_error = ENOSPC;
	assert_int_not_equal(env_checkpoint(f->env, 0), ERR_OK);
	assert_false(env_is_sound(f->env));
	recover(f);
	assert_string_equal(fixture_ids(f, "t"), "abc");
	check_usable(f);
}

static void
logs_are_flushed_before_recovery(void **state)
{
	struct fixture *f = *state;
	unsigned int before;

	fixture_post(f, "l", EXPECT_ANY, "a");
	env_panic(f->env);
	env_abandon(&f->env);
	before = flushes;
	assert_int_equal(env_io_flush_logs(f->dir), 0);
	assert_int_equal(flushes, before + 1);
	flush_error = EIO;
	assert_int_equal(env_io_flush_logs(f->dir), EIO);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	check_usable(f);
}

struct late {
	struct fixture *f;
	int error;
};

/* Write, have all of it flushed, and find the disk failing at the commit. */
static enum err
write_late(struct txn *tx, void *arg)
{
	struct late *l = arg;
	struct stream_record s = {.id = 77, .last = -1};
	DB_ENV *h = tx->env->handle;
	enum err e = tbl_streams_put(tx, slice_str("late"), &s);

	if (e == ERR_OK && h->log_flush(h, NULL) != 0)
		e = ERR_IO;
	write_error = l->error;
	return e;
}

static enum err
look_late(struct txn *tx, void *arg)
{
	struct stream_record s;

	(void)arg;
	return tbl_streams_get(tx, slice_str("late"), &s);
}

/* The record of the commit then stands first in the library's buffer. */
static void
a_failed_commit_is_void(void **state)
{
	struct fixture *f = *state;
	static const int errors[] = {ENOSPC, EIO};
	struct late l = {.f = f};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(errors); i++) {
		l.error = errors[i];
		assert_int_equal(
		    fixture_run(f, TXN_WRITE, write_late, &l), ERR_RECOVERY);
		recover(f);
		assert_int_equal(
		    fixture_run(f, TXN_READ, look_late, NULL), ERR_NO_STREAM);
		check_usable(f);
	}
}

/* Returns its result; waits is how often it has waited for the disk. */
static enum err
paced_checkpoint(struct fixture *f, unsigned int pages, int error)
{
	enum err e;

	assert_int_equal(fixture_fill(f, "paced", 1000, 1000).outcome, ERR_OK);
	waits = 0;
	range_error = error;
	env_io_pace(pages);
	e = env_checkpoint(f->env, 0);
	env_io_pace(0);
	return e;
}

static void
a_checkpoint_waits_for_the_disk_only_as_far_as_it_is_paced(void **state)
{
	assert_int_equal(paced_checkpoint(*state, 0, 0), ERR_OK);
	assert_int_equal(waits, 0);
	assert_int_equal(paced_checkpoint(*state, 128, 0), ERR_OK);
	assert_int_equal(waits, 4);
}

static void
a_system_that_cannot_wait_for_parts_still_checkpoints(void **state)
{
	assert_int_equal(paced_checkpoint(*state, 128, ENOSYS), ERR_OK);
	assert_true(env_is_sound(((struct fixture *)*state)->env));
}

/* The flush at the checkpoint's end would not hear of the error again. */
static void
a_write_that_fails_behind_a_checkpoint_ends_it(void **state)
{
	struct fixture *f = *state;

	assert_int_not_equal(paced_checkpoint(f, 128, EIO), ERR_OK);
	assert_false(env_is_sound(f->env));
	recover(f);
	check_usable(f);
}

/* It may have answered a retry by what the other has not flushed yet. */
static void
a_write_without_rows_flushes_what_it_has_read(void **state)
{
	struct fixture *f = *state;
	struct late l = {.f = f};
	unsigned int before;

	assert_int_equal(
	    fixture_run(f, TXN_WRITE_HELD, write_late, &l), ERR_OK);
	before = flushes;
	assert_int_equal(fixture_run(f, TXN_WRITE, look_late, NULL), ERR_OK);
	assert_int_equal(flushes, before + 1);
	assert_int_equal(fixture_run(f, TXN_WRITE, look_late, NULL), ERR_OK);
	assert_int_equal(flushes, before + 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_failed_flush_is_the_last),
	    cmocka_unit_test(an_interrupted_flush_is_repeated),
	    cmocka_unit_test(a_failed_flush_of_a_table_ends_the_checkpoint),
	    cmocka_unit_test(logs_are_flushed_before_recovery),
	    cmocka_unit_test(a_failed_commit_is_void),
	    cmocka_unit_test(
		a_checkpoint_waits_for_the_disk_only_as_far_as_it_is_paced),
	    cmocka_unit_test(
		a_system_that_cannot_wait_for_parts_still_checkpoints),
	    cmocka_unit_test(a_write_that_fails_behind_a_checkpoint_ends_it),
	    cmocka_unit_test(a_write_without_rows_flushes_what_it_has_read),
	};

	return cmocka_run_group_tests(
	    tests, fixture_env_setup_sync, fixture_env_teardown);
}
