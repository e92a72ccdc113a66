/*
 * The row cache never has a row that the table does not have.  Two caches with
 * the same counts stand for two processes.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/bdb/caches/row_cache.h"
#include "store/bdb/tables/bulk.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/store.h"

struct processes {
	struct table_changes changes;
	struct row_cache *mine, *other;
};

static int
setup(void **state)
{
	struct processes *p = xcalloc(1, sizeof(*p));

	p->mine = row_cache_new(&p->changes);
	p->other = row_cache_new(&p->changes);
	*state = p;
	return 0;
}

static int
teardown(void **state)
{
	struct processes *p = *state;

	row_cache_free(&p->mine);
	row_cache_free(&p->other);
	free(p);
	return 0;
}

/* In a transaction of its own, which has not ended.  Returns its ticket. */
static uint64_t
put(struct row_cache *c, enum table t, const char *key, const char *value)
{
	const uint64_t ticket = row_cache_begin(c);

	row_cache_put(c,
	    &(struct cached_row){t, slice_str(key), slice_str(value), false});
	return ticket;
}

static void
store(struct row_cache *c, enum table t, const char *key, const char *value)
{
	row_cache_commit(c, put(c, t, key, value));
}

/* NULL: it must not have the row. */
static void
expect(struct row_cache *c, enum table t, const char *key, const char *value)
{
	struct cached_row row = {.table = t, .key = slice_str(key)};

	row_cache_begin(c);
	assert_int_equal(row_cache_get(c, &row), value != NULL);
	assert_true(
	    value == NULL || (!row.is_absent && slice_is(row.value, value)));
}

static void
a_row_has_its_newest_value_in_its_table(void **state)
{
	struct row_cache *c = ((struct processes *)*state)->mine;

	expect(c, TABLE_STREAMS, "a", NULL);
	store(c, TABLE_STREAMS, "a", "1");
	store(c, TABLE_STREAMS, "a", "2");
	store(c, TABLE_INDEXES, "a", "");
	expect(c, TABLE_STREAMS, "a", "2");
	expect(c, TABLE_INDEXES, "a", "");
	expect(c, TABLE_POSITIONS, "a", NULL);
}

static void
another_process_drops_the_table_that_it_changes(void **state)
{
	struct processes *p = *state;

	store(p->mine, TABLE_STREAMS, "a", "1");
	store(p->mine, TABLE_INDEXES, "a", "1");
	store(p->other, TABLE_STREAMS, "a", "2");
	expect(p->mine, TABLE_STREAMS, "a", NULL);
	store(p->mine, TABLE_STREAMS, "b", "3");
	expect(p->mine, TABLE_STREAMS, "a", NULL);
	expect(p->mine, TABLE_STREAMS, "b", "3");
	expect(p->mine, TABLE_INDEXES, "a", "1");
}

static void
a_commit_that_is_reported_late_confirms_no_later_rows(void **state)
{
	struct row_cache *c = ((struct processes *)*state)->mine;
	const uint64_t first = put(c, TABLE_STREAMS, "a", "1");

	put(c, TABLE_STREAMS, "a", "2");
	row_cache_commit(c, first);
	expect(c, TABLE_STREAMS, "a", NULL);
}

static void
a_row_that_is_too_long_hides_its_old_value(void **state)
{
	struct row_cache *c = ((struct processes *)*state)->mine;
	char *value = xasprintf("%*s", (int)ROW_CACHE_MAX_ROW_BYTES, "");

	store(c, TABLE_STREAMS, "a", "1");
	store(c, TABLE_STREAMS, "a", value);
	store(c, TABLE_STREAMS, "b", "2");
	expect(c, TABLE_STREAMS, "a", NULL);
	free(value);
}

static void
a_full_cache_forgets_the_oldest_rows(void **state)
{
	struct row_cache *c = ((struct processes *)*state)->mine;
	char key[24], value[1001];
	const int fit = (int)(ROW_CACHE_BYTES / sizeof(value)), n = 3 * fit;
	int i;

	for (i = 0; i < n; i++) {
		snprintf(key, sizeof(key), "%d", i);
		snprintf(value, sizeof(value), "%1000d", i);
		store(c, TABLE_STREAMS, key, value);
	}
	for (i = 0; i < n; i++) {
		snprintf(key, sizeof(key), "%d", i);
		snprintf(value, sizeof(value), "%1000d", i);
		if (i < n - fit)
			expect(c, TABLE_STREAMS, key, NULL);
		else if (i > n - fit / 10 * 9)
			expect(c, TABLE_STREAMS, key, value);
	}
}

#define KEY slice_str("\177 no index")

static enum err
write_value(struct txn *tx, void *value)
{
	return tbl_put(tx, TABLE_INDEXES, KEY, slice(value, 1));
}

static enum err
write_and_abort(struct txn *tx, void *value)
{
	assert_int_equal(write_value(tx, value), ERR_OK);
	return ERR_INVALID;
}

static enum err
read_value(struct txn *tx, void *value)
{
	return tbl_get(tx, TABLE_INDEXES, KEY,
	    &(struct tbl_value){.value = value, .size = 1});
}

static enum err
delete_by_key(struct txn *tx, void *unused)
{
	(void)unused;
	return tbl_delete(tx, TABLE_INDEXES, KEY);
}

static enum err
delete_by_cursor(struct txn *tx, void *value)
{
	struct tbl_cursor c = {.value = tbl_dbt(value, 1)};
	enum err e = tbl_cursor_begin(&c, tx, TABLE_INDEXES, KEY);

	return tbl_cursor_end(&c, e == ERR_OK ? tbl_cursor_delete(&c) : e);
}

static void
a_write_does_not_see_one_that_was_aborted(void **state)
{
	char value = 'a';

	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, write_value, &value), ERR_OK);
	value = 'b';
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, write_and_abort, &value),
	    ERR_INVALID);
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, read_value, &value), ERR_OK);
	assert_int_equal(value, 'a');
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, delete_by_key, NULL), ERR_OK);
}

static void
a_write_does_not_see_a_deleted_row(void **state)
{
	txn_body_f *const ways[] = {delete_by_key, delete_by_cursor};
	char value = 'a';
	size_t i;

	for (i = 0; i < 2; i++) {
		assert_int_equal(
		    fixture_run(*state, TXN_WRITE, write_value, &value),
		    ERR_OK);
		assert_int_equal(
		    fixture_run(*state, TXN_WRITE, ways[i], &value), ERR_OK);
		assert_int_equal(
		    fixture_run(*state, TXN_WRITE, read_value, &value),
		    ERR_NO_EVENT);
	}
}

static enum err
write_in_bulk(struct txn *tx, void *value)
{
	static struct tbl_bulk bulk;
	char old;

	assert_int_equal(read_value(tx, &old), ERR_OK);
	tbl_bulk_begin(&bulk, tx, TABLE_INDEXES);
	tbl_bulk_put(&bulk, KEY, slice(value, 1));
	return tbl_bulk_end(&bulk);
}

static void
a_write_sees_a_row_that_was_replaced_in_bulk(void **state)
{
	char value;

	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, write_value, &(char){'a'}), ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, write_in_bulk, &(char){'b'}),
	    ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, read_value, &value), ERR_OK);
	assert_int_equal(value, 'b');
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, delete_by_key, NULL), ERR_OK);
}

static void
a_row_is_absent_until_any_process_writes_it(void **state)
{
	struct cached_row row = {.table = TABLE_STREAMS, .key = slice_str("a")};
	struct processes *p = *state;
	const uint64_t ticket = row_cache_begin(p->mine);

	row_cache_note_absent(p->mine, row.table, row.key);
	row_cache_commit(p->mine, ticket);
	row_cache_begin(p->mine);
	assert_true(row_cache_get(p->mine, &row) && row.is_absent);
	store(p->other, TABLE_STREAMS, "a", "1");
	expect(p->mine, TABLE_STREAMS, "a", NULL);
}

#define CACHE_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    CACHE_TEST(a_row_has_its_newest_value_in_its_table),
	    CACHE_TEST(another_process_drops_the_table_that_it_changes),
	    CACHE_TEST(a_commit_that_is_reported_late_confirms_no_later_rows),
	    CACHE_TEST(a_row_that_is_too_long_hides_its_old_value),
	    CACHE_TEST(a_row_is_absent_until_any_process_writes_it),
	    CACHE_TEST(a_full_cache_forgets_the_oldest_rows),
	    FIXTURE_TEST(a_write_does_not_see_one_that_was_aborted),
	    FIXTURE_TEST(a_write_does_not_see_a_deleted_row),
	    FIXTURE_TEST(a_write_sees_a_row_that_was_replaced_in_bulk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
