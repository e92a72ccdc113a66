/* The holds that restores put on connectors. */
#include "config.h"

#include "store/bdb/tables/connector_hold.h"
#include "tests/unit/fixtures/model.h"

static struct connector_hold
after(struct fixture *f, txn_body_f *change)
{
	struct connector_hold hold;

	assert_int_equal(fixture_run(f, TXN_WRITE, change, NULL), ERR_OK);
	assert_int_equal(
	    fixture_run(f, TXN_READ, tbl_connector_hold_get, &hold), ERR_OK);
	return hold;
}

static void
the_main_line_ends_only_its_own_hold(void **state)
{
	const int64_t id =
	    after(*state, tbl_connector_hold_for_person).for_person;
	struct connector_hold hold =
	    after(*state, tbl_connector_hold_for_main_line);

	assert_true(id != 0 && hold.for_person == id);
	assert_true(hold.for_main_line != 0);
	hold = after(*state, tbl_connector_hold_end_for_main_line);
	assert_true(hold.for_person == id && hold.for_main_line == 0);
}

static void
each_restore_begins_another_hold(void **state)
{
	const struct connector_hold first =
	    after(*state, tbl_connector_hold_for_main_line);
	const struct connector_hold second =
	    after(*state, tbl_connector_hold_for_main_line);

	assert_true(first.for_main_line != second.for_main_line);
	assert_int_equal(second.for_person, 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(the_main_line_ends_only_its_own_hold),
	    FIXTURE_TEST(each_restore_begins_another_hold),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
