/*
 * The store as a lone node's agent has it.
 */
#include "config.h"

#include "lib/config/conf.h"
#include "store/bdb/tables/connector_hold.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "tests/unit/fixtures/store.h"

static void
a_job_can_write_before_the_workers_are_let_in(void **state)
{
	struct fixture *f = *state;
	const struct conf conf = {.data = f->dir};
	const struct store_options o = {.program = "test", .conf = &conf};
	struct store *store;

	assert_int_equal(store_adopt(&store, &o, f->env), ERR_OK);
	assert_false(store_vouched(store));
	assert_int_equal(
	    transaction_write(store, tbl_connector_hold_for_person, NULL),
	    ERR_OK);
	assert_true(store_is_open(store));
	store_close(&store);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_job_can_write_before_the_workers_are_let_in),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
