#include "config.h"

#include "store/bdb/segments/block_cache.h"
#include "tests/unit/fixtures/model.h"

#define LARGEST_BLOCK BLOCK_CACHE_MAX_BLOCK_BYTES
#define LARGEST_CACHE ((size_t)256 << 20)

static char zeros[LARGEST_BLOCK + 1];

static bool
add(struct block_key key, size_t n)
{
	struct cached_block *b = block_cache_add(&key, slice(zeros, n), 0);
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
	struct cached_block *b = block_cache_add(&key, slice_str("records"), 0);

	(void)state;
	block_cache_clear();
	assert_true(add((struct block_key){0}, 10));
	assert_false(has(key));
	assert_true(slice_is(block_cache_records(b), "records"));
	block_cache_release(&b);
	assert_null(b);
	block_cache_clear();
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

static void
a_full_cache_wants_only_a_block_that_is_missed_again(void **state)
{
	const struct block_key key = {1, 5, 77}, other = {6, 9, 77};
	uint64_t i;

	(void)state;
	assert_true(block_cache_wants(&key));
	for (i = 1; i <= LARGEST_CACHE / LARGEST_BLOCK; i++)
		assert_true(add((struct block_key){i, i, 0}, LARGEST_BLOCK));
	assert_false(block_cache_wants(&key));
	assert_false(block_cache_wants(&other));
	assert_true(block_cache_wants(&key));
	block_cache_clear();
}

static void
a_block_that_has_moved_to_a_segment_takes_its_key(void **state)
{
	const struct block_key own = {1, 5, 77}, moved = {1, 5, 99};
	struct cached_block *b;

	(void)state;
	assert_true(add(own, 10));
	assert_null(block_cache_find_moved(&moved, own.digest + 1));
	assert_non_null(b = block_cache_find_moved(&moved, own.digest));
	block_cache_release(&b);
	assert_true(has(moved));
	block_cache_clear();
}

static void
a_walk_drops_only_transient_blocks(void **state)
{
	const struct block_key key = {1, 5, 77};
	struct cached_block *b;
	uint64_t walk_end;

	(void)state;
	for (walk_end = 0; walk_end <= 1; walk_end++) {
		b = block_cache_add(&key, slice_str("records"), walk_end);
		block_cache_pass(b);
		block_cache_pass(b);
		block_cache_release(&b);
		assert_int_equal(has(key), walk_end == 0);
		block_cache_clear();
	}
}

static void
a_shortcut_leads_close_to_a_record_and_never_past_it(void **state)
{
	struct model_event ev = {MODEL_PRESENT, .stream_id = 1, .size = 100};
	struct buf bytes = {0}, records = {0};
	struct cached_block *b;
	struct block_record r;
	struct slice near;

	(void)state;
	for (ev.position = 0; ev.position < 90; ev.position++) {
		r = model_record(&ev, &bytes);
		block_add(&records, &r);
	}
	b = block_cache_add(&(struct block_key){0}, buf_slice(&records), 0);
	while (ev.position-- > 0) {
		near = block_cache_records_near(b, ev.position);
		assert_true(block_next(&near, &r));
		assert_in_range(ev.position - block_record_position(&r), 0, 10);
	}
	block_cache_release(&b);
	block_cache_clear();
	buf_fini(&bytes);
	buf_fini(&records);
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
	    cmocka_unit_test(
		a_full_cache_wants_only_a_block_that_is_missed_again),
	    cmocka_unit_test(a_block_that_has_moved_to_a_segment_takes_its_key),
	    cmocka_unit_test(a_walk_drops_only_transient_blocks),
	    cmocka_unit_test(
		a_shortcut_leads_close_to_a_record_and_never_past_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
