/* The rows that a commit group keeps in memory until its end. */
#include "config.h"

#include "store/bdb/handles.h"
#include "store/bdb/overlay.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/store.h"

/* A tbl_scan_f. */
static enum err
print_row(void *out, struct slice key, struct slice value)
{
	buf_add_slice(out, key);
	buf_add_slice(out, value);
	return ERR_OK;
}

/* A txn_body_f: the table has these keys and values, such as "a1b2". */
static enum err
expect_rows(struct txn *tx, void *expected)
{
	struct buf rows = {0};
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = slice_str("a"),
	    .each = print_row,
	    .arg = &rows};

	assert_int_equal(tbl_scan(tx, &scan), ERR_OK);
	buf_add_char(&rows, '\0');
	assert_string_equal(rows.p, expected);
	buf_fini(&rows);
	return ERR_OK;
}

static void
put_rows(struct txn *tx, const char *rows)
{
	for (; *rows != '\0'; rows += 2)
		assert_int_equal(tbl_put(tx, TABLE_STREAMS, slice(rows, 1),
				     slice(rows + 1, 1)),
		    ERR_OK);
}

static enum err
put_repeatedly(struct txn *tx, void *unused)
{
	_Atomic uint64_t *puts =
	    &tx->env->shared->changes.counts[TABLE_STREAMS];
	const uint64_t before = *puts;

	(void)unused;
	overlay_begin_group(tx);
	put_rows(tx, "b1a1b2a2b3");
	assert_int_equal(overlay_flush_all(tx), ERR_OK);
	assert_int_equal(*puts - before, 2);
	return ERR_OK;
}

static void
each_row_is_written_once_with_its_last_value(void **state)
{
	char expected[] = "a2b3";

	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, put_repeatedly, NULL), ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, expect_rows, expected), ERR_OK);
}

static enum err
put_and_read(struct txn *tx, void *unused)
{
	char value, expected[] = "a1c1";
	struct tbl_value v = {.value = &value, .size = sizeof(value)};

	(void)unused;
	overlay_begin_group(tx);
	put_rows(tx, "a1b1");
	assert_int_equal(
	    tbl_get(tx, TABLE_STREAMS, slice_str("a"), &v), ERR_OK);
	assert_int_equal(value, '1');
	assert_int_equal(
	    tbl_insert(tx, TABLE_STREAMS, slice_str("a"), slice_str("2")),
	    ERR_TAKEN);
	assert_int_equal(tbl_delete(tx, TABLE_STREAMS, slice_str("b")), ERR_OK);
	put_rows(tx, "c1");
	return expect_rows(tx, expected);
}

static void
the_group_itself_sees_its_rows(void **state)
{
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, put_and_read, NULL), ERR_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(each_row_is_written_once_with_its_last_value),
	    FIXTURE_TEST(the_group_itself_sees_its_rows),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
