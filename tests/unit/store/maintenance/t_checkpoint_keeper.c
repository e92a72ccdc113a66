/* How much log lies between two checkpoints. */
#include "config.h"

#include "store/bdb/env_io.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "tests/unit/fixtures/store.h"

/* Where it converges, if so many pages change per KiB of log, up to max. */
static uint32_t
converge(uint64_t pages, uint64_t max)
{
	uint32_t kbytes = 8192;
	int i;

	for (i = 0; i < 10; i++)
		kbytes = keeper_next_kbytes(
		    kbytes, pages * kbytes < max ? pages * kbytes : max);
	return kbytes;
}

static void
checkpoints_are_rare_where_the_same_pages_change(void **state)
{
	(void)state;
	assert_int_equal(converge(2, 3000), 32768);
}

static void
checkpoints_are_frequent_where_ever_other_pages_change(void **state)
{
	(void)state;
	assert_int_equal(converge(1, UINT64_MAX), 8192);
	assert_int_equal(converge(100, UINT64_MAX), 4096);
}

static void
a_check_without_a_checkpoint_changes_nothing(void **state)
{
	(void)state;
	assert_int_equal(keeper_next_kbytes(5000, 0), 5000);
}

static void
the_pages_of_a_checkpoint_are_counted(void **state)
{
	struct fixture *f = *state;
	uint64_t before;

	fixture_fill(f, "s", 100, 4096);
	before = env_io_writes();
	assert_int_equal(env_checkpoint(f->env, 1 << 20), ERR_OK);
	assert_int_equal(env_io_writes(), before);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	assert_true(env_io_writes() - before >= 100);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(checkpoints_are_rare_where_the_same_pages_change),
	    cmocka_unit_test(
		checkpoints_are_frequent_where_ever_other_pages_change),
	    cmocka_unit_test(a_check_without_a_checkpoint_changes_nothing),
	    FIXTURE_TEST(the_pages_of_a_checkpoint_are_counted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
