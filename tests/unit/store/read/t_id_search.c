/* The streams that have the wanted id are named by single letters. */
#include "config.h"

#include "lib/identity.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/tables/tbl.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/scavenge.h"
#include "store/read/id_search.h"
#include "tests/unit/fixtures/store.h"

#define EVENTS_BETWEEN 100 /* of 1,000 bytes: four blocks */

static void
post_to_each(struct fixture *f, const char *streams)
{
	for (; *streams != '\0'; streams++) {
		fixture_fill(f, "filler", EVENTS_BETWEEN, 1000);
		fixture_post(f, (char[]){*streams, '\0'}, EXPECT_ANY, "wxy");
	}
}

static void
close_segment(struct fixture *f)
{
	struct reclaim all = {.scope = RECLAIM_EVERYTHING};

	assert_int_equal(reclaim_run(f->env, &all), ERR_OK);
}

static const char *
find_streams(struct fixture *f, char id)
{
	struct identity *who = fixture_identity("ann", NULL);
	struct id_search s = {
	    .who = who, .id = fixture_id(id), .page = page_new()};
	size_t i, n = 0;

	do {
		assert_int_equal(
		    fixture_run(f, TXN_READ, id_search_run, &s), ERR_OK);
		for (i = 0; i < page_count(s.page); i++)
			f->ids[n++] = page_entry(s.page, i)->stream.p[0];
		assert_int_equal(s.searched == s.streams, s.next == 0);
	} while ((s.from = s.next) > 0);
	page_free(&s.page);
	identity_free(&who);
	f->ids[n] = '\0';
	return f->ids;
}

static void
an_id_is_found_in_closed_segments_packed_blocks_and_the_tail(void **state)
{
	assert_string_equal(find_streams(*state, 'x'), "");
	post_to_each(*state, "abc");
	close_segment(*state);
	post_to_each(*state, "def");
	close_segment(*state);
	post_to_each(*state, "ghi");
	assert_string_equal(find_streams(*state, 'x'), "ihgfedcba");
	assert_string_equal(find_streams(*state, 'z'), "");
}

static void
an_event_is_not_found_once_it_is_hidden(void **state)
{
	struct fixture *f = *state;

	post_to_each(f, "abcd");
	close_segment(f);
	fixture_describe(f, "b", "{\"$maxCount\": 1}");
	fixture_delete(f, "c", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_string_equal(find_streams(f, 'x'), "da");
	assert_int_equal(scavenge_run(f->env, &(struct scavenge){0}), ERR_OK);
	assert_string_equal(find_streams(f, 'x'), "da");
	close_segment(f);
	assert_string_equal(find_streams(f, 'y'), "dba");
}

static enum err
count_candidates(struct txn *tx, void *positions)
{
	struct id_candidates c = {.id = fixture_id('x')};
	const struct position_range *range;
	struct position_range open;
	size_t i;

	assert_int_equal(block_reader_end(tx, &open.end), ERR_OK);
	assert_int_equal(block_reader_find_id(tx, &open, &c), ERR_OK);
	range = (const void *)c.ranges.p;
	for (i = 0; i < c.ranges.n / sizeof(*range); i++)
		*(uint64_t *)positions += range[i].end - range[i].first;
	buf_fini(&c.ranges);
	return ERR_OK;
}

static void
few_blocks_of_the_open_segment_are_candidates(void **state)
{
	uint64_t positions = 0;

	post_to_each(*state, "a");
	fixture_fill(*state, "filler", 2000, 1000);
	fixture_run(*state, TXN_READ, count_candidates, &positions);
	assert_in_range(positions, 1, 200);
}

static enum err
count_rows(struct txn *tx, void *n)
{
	return tbl_count(tx, TABLE_SEGMENTS, slice("", 0), n);
}

static void
closing_a_segment_leaves_only_its_own_row(void **state)
{
	uint64_t rows;

	post_to_each(*state, "ab");
	close_segment(*state);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, count_rows, &rows), ERR_OK);
	assert_int_equal(rows, 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(
		an_id_is_found_in_closed_segments_packed_blocks_and_the_tail),
	    FIXTURE_TEST(an_event_is_not_found_once_it_is_hidden),
	    FIXTURE_TEST(few_blocks_of_the_open_segment_are_candidates),
	    FIXTURE_TEST(closing_a_segment_leaves_only_its_own_row),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
