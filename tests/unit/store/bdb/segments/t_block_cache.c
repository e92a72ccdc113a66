#include "config.h"

#include "store/bdb/segments/block_cache.h"
#include "tests/unit/fixtures/store.h"

#define LARGEST_BLOCK ((size_t)128 << 10)
#define LARGEST_CACHE ((size_t)256 << 20)

static char zeros[LARGEST_BLOCK + 1];

static bool
add(struct block_key key, size_t n)
{
	struct cached_block *b =
	    block_cache_add(&key, &(struct buf){.p = zeros, .n = n});
	const bool is_added = b != NULL;

	block_cache_release(&b);
	return is_added;
}

static bool
has(struct block_key key)
{
	struct cached_block *b = block_cache_find(&key);
	const bool is_found = b != NULL;

	block_cache_release(&b);
	return is_found;
}

static void
a_block_is_found_only_by_its_whole_key(void **state)
{
	(void)state;
	assert_true(add((struct block_key){1, 5, 77}, 10));
	assert_true(has((struct block_key){1, 5, 77}));
	assert_false(has((struct block_key){2, 5, 77}));
	assert_false(has((struct block_key){1, 6, 77}));
	assert_false(has((struct block_key){1, 5, 78}));
	block_cache_clear();
}

static void
a_long_block_is_not_kept(void **state)
{
	(void)state;
	assert_false(add((struct block_key){0}, LARGEST_BLOCK + 1));
	assert_false(has((struct block_key){0}));
}

static void
a_block_in_use_outlives_the_cache(void **state)
{
	const struct block_key key = {1, 5, 77};
	struct buf records = {0};
	struct cached_block *b;

	(void)state;
	buf_add_str(&records, "records");
	b = block_cache_add(&key, &records);
	buf_fini(&records);
	block_cache_clear();
	assert_false(has(key));
	assert_true(slice_is(block_cache_records(b), "records"));
	block_cache_release(&b);
	assert_null(b);
}

static void
a_full_cache_drops_the_block_that_was_used_longest_ago(void **state)
{
	const struct block_key used = {0, 0, 1}, unused = {0, 0, 2};
	uint64_t i;

	(void)state;
	assert_true(add(used, 10) && add(unused, 10));
	for (i = 1; i <= LARGEST_CACHE / LARGEST_BLOCK; i++)
		assert_true(add((struct block_key){i, i, 0}, LARGEST_BLOCK) &&
			    has(used));
	assert_false(has(unused));
	block_cache_clear();
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_block_is_found_only_by_its_whole_key),
	    cmocka_unit_test(a_long_block_is_not_kept),
	    cmocka_unit_test(a_block_in_use_outlives_the_cache),
	    cmocka_unit_test(
		a_full_cache_drops_the_block_that_was_used_longest_ago),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
