/* When a checkpoint is due, and what a recovery would have to do without it. */
#include "config.h"

#include "store/bdb/env.h"
#include "store/bdb/env_log.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "tests/unit/fixtures/store.h"

#define MIB ((uint64_t)1 << 20)

static bool
is_due(uint64_t log_mib, uint64_t pages)
{
	return keeper_is_due(
	    &(struct keeper_backlog){.log_bytes = log_mib * MIB,
		.pages = pages,
		.free_bytes = UINT64_MAX});
}

static void
a_long_log_makes_it_due_even_if_few_pages_change(void **state)
{
	(void)state;
	assert_false(is_due(200, 100));
	assert_true(is_due(400, 100));
}

static void
many_pages_make_it_due_even_if_the_log_is_short(void **state)
{
	(void)state;
	assert_false(is_due(32, 50000));
	assert_true(is_due(32, 400000));
}

static void
fewer_pages_make_it_due_once_the_tables_outgrow_memory(void **state)
{
	struct keeper_backlog b = {
	    .log_bytes = 128 * MIB, .pages = 60000, .free_bytes = UINT64_MAX};

	(void)state;
	assert_false(keeper_is_due(&b));
	b.is_cold = true;
	assert_true(keeper_is_due(&b));
}

static void
it_is_due_early_when_writes_pause_or_trickle(void **state)
{
	struct keeper_backlog b = {
	    .log_bytes = 8 * MIB, .free_bytes = UINT64_MAX};

	(void)state;
	assert_false(keeper_is_due(&b));
	b.idle_ms = 5000;
	assert_true(keeper_is_due(&b));
	b.idle_ms = 0;
	b.age_ms = 120000;
	assert_true(keeper_is_due(&b));
}

static void
it_is_due_early_on_a_small_disk(void **state)
{
	(void)state;
	assert_true(keeper_is_due(&(struct keeper_backlog){
	    .log_bytes = 8 * MIB, .free_bytes = 100 * MIB}));
}

static void
it_is_never_due_for_a_little_log(void **state)
{
	(void)state;
	assert_false(keeper_is_due(&(struct keeper_backlog){
	    .log_bytes = MIB, .idle_ms = 1000000, .age_ms = 1000000}));
}

static void
a_checkpoint_clears_the_backlog(void **state)
{
	struct fixture *f = *state;
	struct env_stat s;
	uint64_t bytes, written;

	fixture_fill(f, "s", 100, 4096);
	assert_int_equal(env_log_since_checkpoint(f->env, &bytes), ERR_OK);
	assert_true(bytes >= 100 * 4096);
	assert_int_equal(env_stat(f->env, &s), ERR_OK);
	assert_true(s.dirty_pages >= 100);
	written = s.written_pages + s.dirty_pages;
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	assert_int_equal(env_log_since_checkpoint(f->env, &bytes), ERR_OK);
	assert_true(bytes < 4096);
	assert_int_equal(env_stat(f->env, &s), ERR_OK);
	assert_int_equal(s.dirty_pages, 0);
	assert_int_equal(s.written_pages, written);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_long_log_makes_it_due_even_if_few_pages_change),
	    cmocka_unit_test(many_pages_make_it_due_even_if_the_log_is_short),
	    cmocka_unit_test(
		fewer_pages_make_it_due_once_the_tables_outgrow_memory),
	    cmocka_unit_test(it_is_due_early_when_writes_pause_or_trickle),
	    cmocka_unit_test(it_is_due_early_on_a_small_disk),
	    cmocka_unit_test(it_is_never_due_for_a_little_log),
	    FIXTURE_TEST(a_checkpoint_clears_the_backlog),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
