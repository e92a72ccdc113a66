/* Which files go, and by which record. */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/disposal.h"
#include "tests/unit/fixtures/store.h"

#define SEGMENT "segment-000000000000-000000000020-000000000000000a.db"

/* Make the file, and try to remove it. */
static bool
is_removed(const struct fixture *f, const char *name, enum permit permit)
{
	char *path = xasprintf("%s/%s", f->dir, name);
	int error;

	assert_int_equal(files_mark(f->dir, name), 0);
	error = disposal_remove(path, permit);
	assert_int_equal(error, files_have(f->dir, name) ? EPERM : 0);
	free(path);
	return error == 0;
}

static void
only_a_file_without_events_needs_no_permit(void **state)
{
	static const char *const names[] = {SEGMENT, DATA_OPEN_SEGMENT,
	    "log.0000000001", "00000000000000000001.log"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++)
		assert_false(is_removed(*state, names[i], PERMIT_NONE));
	assert_true(is_removed(*state, DATA_CHECKED, PERMIT_NONE));
}

static void
a_permit_covers_only_its_own_kind_and_folder(void **state)
{
	assert_false(is_removed(*state, SEGMENT, PERMIT_CHECKPOINTED));
	assert_false(is_removed(*state, SEGMENT, PERMIT_STAGED));
	assert_false(is_removed(*state, SEGMENT, PERMIT_GIVEN_UP));
	assert_true(is_removed(*state, SEGMENT, PERMIT_REPLACED));
}

static void
a_permit_needs_its_record(void **state)
{
	const struct fixture *f = *state;

	assert_false(is_removed(f, SEGMENT, PERMIT_UNINSTALLED));
	assert_int_equal(files_mark(f->dir, SEGMENT DATA_PENDING_SUFFIX), 0);
	assert_true(is_removed(f, SEGMENT, PERMIT_UNINSTALLED));
	assert_false(is_removed(f, SEGMENT, PERMIT_RESTORING));
	assert_int_equal(files_mark(f->dir, DATA_RESTORING), 0);
	assert_true(is_removed(f, SEGMENT, PERMIT_RESTORING));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(only_a_file_without_events_needs_no_permit),
	    FIXTURE_TEST(a_permit_covers_only_its_own_kind_and_folder),
	    FIXTURE_TEST(a_permit_needs_its_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
