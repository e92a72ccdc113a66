/* A copy reaches the disk piece by piece, and no failure of that is lost. */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "tests/unit/fixtures/store.h"

#define MEGABYTES 3

static int range_error;     /* of the next call */
static unsigned int ranges; /* calls so far */

/* In place of the C library's. */
int
sync_file_range(int fd, off64_t offset, off64_t n, unsigned int flags)
{
	(void)fd, (void)offset, (void)n, (void)flags;
	ranges++;
	errno = range_error;
	range_error = 0;
	return errno == 0 ? 0 : -1;
}

static int
copy_with_error(const struct fixture *f, int error)
{
	char *from = xasprintf("%s/from", f->dir),
	     *to = xasprintf("%s/to", f->dir);
	struct files_part part = {
	    .from = from, .to = to, .end = MEGABYTES << 20};
	int r;

	assert_int_equal(files_mark(f->dir, "from"), 0);
	assert_int_equal(truncate(from, MEGABYTES << 20), 0);
	ranges = 0;
	range_error = error;
	r = files_copy(&part);
	free(from);
	free(to);
	return r;
}

static void
each_megabyte_goes_to_the_disk(void **state)
{
	assert_int_equal(copy_with_error(*state, 0), 0);
	assert_int_equal(ranges, MEGABYTES);
}

static void
a_write_that_fails_there_fails_the_copy(void **state)
{
	assert_int_equal(copy_with_error(*state, EIO), EIO);
	assert_int_equal(copy_with_error(*state, ENOSPC), ENOSPC);
}

static void
a_system_without_that_call_still_copies(void **state)
{
	assert_int_equal(copy_with_error(*state, ENOSYS), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(each_megabyte_goes_to_the_disk),
	    FIXTURE_TEST(a_write_that_fails_there_fails_the_copy),
	    FIXTURE_TEST(a_system_without_that_call_still_copies),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
