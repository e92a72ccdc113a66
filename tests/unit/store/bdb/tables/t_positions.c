/* Events by stream and number, and the gaps between them. */
#include "config.h"

#include "lib/array_size.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/model.h"

#define MANY_ROWS 5000 /* more than a write keeps in memory */

static enum err
count_rows(struct txn *tx, void *n)
{
	return tbl_count(tx, TABLE_POSITIONS, slice("", 0), n);
}

static uint64_t
rows(struct fixture *f)
{
	uint64_t n;

	assert_int_equal(fixture_run(f, TXN_READ, count_rows, &n), ERR_OK);
	return n;
}

static enum err
write_event(struct txn *tx, void *ev)
{
	return model_write(tx, ev);
}

static void
a_stream_takes_a_row_for_every_32_events(void **state)
{
	static struct model m;

	model_commit_append(
	    *state, &m, (struct model_batch){1, POSITIONS_PER_ROW, 10});
	assert_int_equal(rows(*state), 1);
	model_commit_append(*state, &m, (struct model_batch){1, 1, 10});
	assert_int_equal(rows(*state), 2);
	model_expect(*state, &m);
}

static void
a_later_row_goes_with_its_last_event(void **state)
{
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 100, 10});
	model_commit_append(*state, &m, (struct model_batch){2, 1, 10});
	model_commit_change(*state, &m, 0, 97, MODEL_REMOVED);
	assert_int_equal(rows(*state), 3);
	model_expect(*state, &m);
}

static void
a_number_is_taken_only_once(void **state)
{
	struct model_event again = {
	    MODEL_PRESENT, .position = 9, .stream_id = 1, .number = 2};
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 3, 10});
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, write_event, &again), ERR_TAKEN);
	model_expect(*state, &m);
}

static void
an_event_is_replaced_only_at_its_own_position(void **state)
{
	struct model_event erased = {
	    MODEL_ERASED, .position = 1, .stream_id = 1, .number = 2};
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 3, 10});
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, write_event, &erased), ERR_NO_EVENT);
	model_expect(*state, &m);
}

static void
a_tombstone_is_the_last_event_of_its_stream(void **state)
{
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 3, 10});
	model_commit_append(*state, &m, (struct model_batch){2, 3, 10});
	m.next_number[1] = EVENT_NUMBER_TOMB;
	model_commit_append(*state, &m, (struct model_batch){1, 1, 0});
	model_expect(*state, &m);
	model_commit_change(*state, &m, 0, 3, MODEL_REMOVED);
	model_expect(*state, &m);
}

static enum err
use_gap(struct txn *tx, void *unused)
{
	struct events_gap gap;

	(void)unused;
	assert_int_equal(
	    tbl_events_insert_gap(tx, 1, &(struct events_gap){3, 999}), ERR_OK);
	assert_int_equal(tbl_events_find_gap(tx, 1, 2, &gap), ERR_NO_EVENT);
	assert_int_equal(tbl_events_find_gap(tx, 1, 1000, &gap), ERR_NO_EVENT);
	assert_int_equal(tbl_events_find_gap(tx, 2, 500, &gap), ERR_NO_EVENT);
	assert_int_equal(tbl_events_find_gap(tx, 1, 500, &gap), ERR_OK);
	assert_true(gap.from == 3 && gap.to == 999);
	assert_int_equal(tbl_events_delete(tx, 1, 500), ERR_NO_EVENT);
	assert_int_equal(tbl_events_delete(tx, 1, 999), ERR_OK);
	assert_int_equal(tbl_events_find_gap(tx, 1, 500, &gap), ERR_NO_EVENT);
	return ERR_OK;
}

static void
a_gap_is_found_by_any_number_and_deleted_by_its_last(void **state)
{
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 3, 10});
	m.next_number[1] = 1000;
	model_commit_append(*state, &m, (struct model_batch){1, 3, 10});
	assert_int_equal(fixture_run(*state, TXN_WRITE, use_gap, NULL), ERR_OK);
	model_expect(*state, &m);
}

static enum err
fill_many_rows(struct txn *tx, void *unused)
{
	struct model_event ev = {MODEL_PRESENT, .stream_id = 1};
	enum err e = ERR_OK;

	(void)unused;
	for (; ev.position < MANY_ROWS && e == ERR_OK; ev.position++) {
		ev.number = (int64_t)ev.position * POSITIONS_PER_ROW;
		e = model_write(tx, &ev);
	}
	return e;
}

static enum err
walk_many_rows(struct txn *tx, void *unused)
{
	struct all_row at = {0};
	size_t n = 1;
	uint64_t i;

	(void)unused;
	for (i = 0; i < MANY_ROWS; i++, at.number++) {
		assert_int_equal(tbl_events_list(tx, at, &at, &n), ERR_OK);
		assert_int_equal(at.position, i);
		assert_int_equal(at.number, i * POSITIONS_PER_ROW);
	}
	assert_int_equal(tbl_events_list(tx, at, &at, &n), ERR_OK);
	return n == 0 ? ERR_NO_EVENT : ERR_OK;
}

static void
a_write_of_more_rows_than_it_keeps_loses_none(void **state)
{
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, fill_many_rows, NULL), ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, walk_many_rows, NULL), ERR_NO_EVENT);
}

static enum err
read_damaged_row(struct txn *tx, void *value)
{
	uint64_t position;

	assert_int_equal(tbl_put(tx, TABLE_POSITIONS, slice("\1\0", 2),
			     *(struct slice *)value),
	    ERR_OK);
	return tbl_events_position(tx, 1, 0, &position);
}

static void
a_row_that_is_cut_short_is_damage(void **state)
{
	struct slice values[] = {{"", 0}, {"\0\40", 2}, {"\0\100short id", 10}};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(values); i++)
		assert_int_equal(fixture_run(*state, TXN_WRITE,
				     read_damaged_row, &values[i]),
		    ERR_CORRUPT);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_stream_takes_a_row_for_every_32_events),
	    FIXTURE_TEST(a_later_row_goes_with_its_last_event),
	    FIXTURE_TEST(a_number_is_taken_only_once),
	    FIXTURE_TEST(an_event_is_replaced_only_at_its_own_position),
	    FIXTURE_TEST(a_tombstone_is_the_last_event_of_its_stream),
	    FIXTURE_TEST(a_gap_is_found_by_any_number_and_deleted_by_its_last),
	    FIXTURE_TEST(a_write_of_more_rows_than_it_keeps_loses_none),
	    FIXTURE_TEST(a_row_that_is_cut_short_is_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
