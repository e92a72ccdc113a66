/* The streams of projections have their own table, which callers cannot tell.
 */
#include "config.h"

#include <string.h>

#include "lib/array_size.h"
#include "store/bdb/tables/streams.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "store/events/derived_name.h"
#include "tests/unit/fixtures/store.h"

/* In their order, on both sides of each border between the tables. */
static const char *const names[] = {"$$$projecs", "$$$project",
    "$$$projections-p", "$$$projecu", "$$a", "$projecs", "$project",
    "$projected-1/a", "$projecu", "a"};

static enum err
put_streams(struct txn *tx, void *writes)
{
	struct stream_record r;
	enum err e = ERR_OK;

	tbl_streams_init(&r);
	tx->writes = writes;
	while (e == ERR_OK && r.id < ARRAY_SIZE(names)) {
		const struct slice name = slice_str(names[r.id++]);

		if ((e = tbl_streams_put(tx, name, &r)) == ERR_OK)
			e = tbl_streams_put_name(tx, r.id, name);
	}
	return e;
}

struct listing {
	size_t next, end; /* in names */
};

static enum err
expect_name(void *arg, uint64_t id, struct slice name)
{
	struct listing *l = arg;

	assert_true(l->next < l->end && slice_is(name, names[l->next]));
	assert_int_equal(id, ++l->next);
	return l->next < l->end ? ERR_OK : ERR_NO_EVENT;
}

static enum err
expect_stream(void *arg, struct slice name, const struct stream_record *r)
{
	return expect_name(arg, r->id, name);
}

/* From each name to each later one, by name and by id. */
static enum err
check_listings(struct txn *tx, void *arg)
{
	struct listing l;
	struct tbl_streams_walk by_name = {.each = expect_stream, .arg = &l};
	struct tbl_streams_name_walk by_id = {.each = expect_name, .arg = &l};
	size_t first, end;

	(void)arg;
	for (first = 0; first < ARRAY_SIZE(names); first++)
		for (end = first + 1; end <= ARRAY_SIZE(names); end++) {
			by_name.after =
			    slice_str(first == 0 ? "" : names[first - 1]);
			l = (struct listing){first, end};
			assert_int_equal(
			    tbl_streams_each(tx, &by_name), ERR_OK);
			assert_int_equal(l.next, end);
			by_id.after = l.next = first;
			assert_int_equal(
			    tbl_streams_each_name(tx, &by_id), ERR_OK);
			assert_int_equal(l.next, end);
		}
	return ERR_OK;
}

static void
walks_cross_the_tables_in_order(void **state)
{
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, put_streams, NULL), ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, check_listings, NULL), ERR_OK);
}

static enum err
apply_rows(struct txn *tx, void *rows)
{
	return write_set_apply(tx, buf_slice(rows));
}

static void
a_write_set_has_the_rows_of_one_table(void **state)
{
	struct buf rows = {0};
	struct written_row row;
	struct slice rest;
	void *replica;
	size_t n = 0;

	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, put_streams, &rows), ERR_OK);
	for (rest = buf_slice(&rows); write_set_next(&rest, &row); n++)
		assert_true(row.table == TABLE_STREAMS && row.value.n > 0);
	assert_int_equal(n, 2 * ARRAY_SIZE(names));
	assert_int_equal(fixture_env_setup(&replica), 0);
	assert_int_equal(
	    fixture_run(replica, TXN_WRITE_LOCAL, apply_rows, &rows), ERR_OK);
	assert_int_equal(
	    fixture_run(replica, TXN_READ, check_listings, NULL), ERR_OK);
	fixture_env_teardown(&replica);
	buf_fini(&rows);
}

static enum err
retire_one(struct txn *tx, void *arg)
{
	const struct slice name = slice_str("$projected-1/a");
	struct stream_record r;
	uint64_t before, after;

	(void)arg;
	tbl_count(tx, TABLE_PROJECTION_STREAMS, slice_str(""), &before);
	assert_int_equal(tbl_streams_get(tx, name, &r), ERR_OK);
	assert_int_equal(tbl_streams_rename(tx, name,
			     slice_str(DERIVED_RETIRED_PREFIX "1"), &r),
	    ERR_OK);
	tbl_count(tx, TABLE_PROJECTION_STREAMS, slice_str(""), &after);
	assert_int_equal(before, 8);
	assert_int_equal(after, 6);
	return ERR_OK;
}

static void
a_retired_name_leaves_both_its_rows(void **state)
{
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, put_streams, NULL), ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, retire_one, NULL), ERR_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(walks_cross_the_tables_in_order),
	    FIXTURE_TEST(a_write_set_has_the_rows_of_one_table),
	    FIXTURE_TEST(a_retired_name_leaves_both_its_rows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
