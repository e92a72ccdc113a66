#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "store/bdb/caches/snapshot_cache.h"
#include "tests/unit/fixtures/store.h"

#define ABSENT "(absent)"

struct node {
	struct undo_log *log;
	struct snapshot_cache *cache;
};

static int
setup(void **state)
{
	struct node *n = *state = xmalloc(sizeof(*n));

	n->log = aligned_alloc(64, UNDO_LOG_BYTES);
	assert_non_null(n->log);
	memset(n->log, 0, UNDO_LOG_BYTES);
	n->cache = snapshot_cache_new(n->log);
	return 0;
}

static int
teardown(void **state)
{
	struct node *n = *state;

	snapshot_cache_free(&n->cache);
	free(n->log);
	free(n);
	return 0;
}

static struct undo_key
name_of(const char *key)
{
	return (struct undo_key){TABLE_STREAMS, slice_str(key)};
}

static void
begin_change(struct node *n, const char *key)
{
	undo_log_add(n->log, &(struct undo_record){.row = name_of(key)});
}

/* Returns the first snapshot that has the change. */
static uint64_t
commit_change(struct node *n, const char *key)
{
	begin_change(n, key);
	undo_log_publish(n->log, undo_log_end(n->log));
	return undo_log_snapshot(n->log);
}

static void
put(struct node *n, uint64_t snapshot, const char *key, const char *value)
{
	const bool exists = strcmp(value, ABSENT) != 0;

	snapshot_cache_put(
	    n->cache, &(struct snapshot_row){snapshot, name_of(key), exists,
			  slice_str(exists ? value : "")});
}

/* NULL: the cache must not know the row. */
static void
expect(struct node *n, uint64_t snapshot, const char *key, const char *value)
{
	struct snapshot_row row = {.snapshot = snapshot, .name = name_of(key)};
	char memory[SNAPSHOT_CACHE_MAX_ROW_BYTES];

	assert_int_equal(
	    snapshot_cache_get(n->cache, &row, memory), value != NULL);
	if (value != NULL)
		assert_true(slice_is(
		    row.exists ? row.value : slice_str(ABSENT), value));
}

static void
a_row_or_its_absence_outlasts_changes_of_others(void **state)
{
	uint64_t later;

	put(*state, 0, "a", "1");
	put(*state, 0, "b", ABSENT);
	later = commit_change(*state, "c");
	expect(*state, later, "a", "1");
	expect(*state, later, "b", ABSENT);
	expect(*state, later, "c", NULL);
}

static void
a_later_snapshot_does_not_get_a_row_that_has_changed(void **state)
{
	put(*state, 0, "a", "1");
	expect(*state, commit_change(*state, "a"), "a", NULL);
}

static void
an_earlier_snapshot_does_not_get_it_either(void **state)
{
	const uint64_t later = commit_change(*state, "a");

	put(*state, later, "a", "2");
	expect(*state, 0, "a", NULL);
	expect(*state, later, "a", "2");
}

static void
a_row_that_was_read_during_its_change_is_not_used_after_it(void **state)
{
	struct node *n = *state;

	begin_change(n, "a");
	put(n, undo_log_snapshot(n->log), "a", "1");
	expect(n, commit_change(n, "b"), "a", NULL);
}

static void
a_change_counts_after_the_log_has_forgotten_it(void **state)
{
	uint64_t later;

	put(*state, 0, "a", "1");
	later = commit_change(*state, "a");
	while (later < UNDO_LOG_RING_BYTES)
		later = commit_change(*state, "b");
	expect(*state, later, "a", NULL);
}

static void
each_table_has_its_own_rows(void **state)
{
	struct snapshot_row row = {.name = {TABLE_COUNTERS, slice_str("a")}};
	char memory[SNAPSHOT_CACHE_MAX_ROW_BYTES];
	struct node *n = *state;

	put(n, 0, "a", "1");
	assert_false(snapshot_cache_get(n->cache, &row, memory));
}

static void
a_long_row_is_not_kept(void **state)
{
	char value[SNAPSHOT_CACHE_MAX_ROW_BYTES] = "";

	memset(value, 'x', sizeof(value) - 1);
	put(*state, 0, "a", value);
	put(*state, 0, "bb", value);
	expect(*state, 0, "a", value);
	expect(*state, 0, "bb", NULL);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_row_or_its_absence_outlasts_changes_of_others),
	    TEST(a_later_snapshot_does_not_get_a_row_that_has_changed),
	    TEST(an_earlier_snapshot_does_not_get_it_either),
	    TEST(a_row_that_was_read_during_its_change_is_not_used_after_it),
	    TEST(a_change_counts_after_the_log_has_forgotten_it),
	    TEST(each_table_has_its_own_rows),
	    TEST(a_long_row_is_not_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
