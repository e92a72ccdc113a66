/*
 * t_batch - a batch is not written behind one that the store has lost.
 */
#include "config.h"

#include "store/bdb/tables/move.h"
#include "store/maintenance/export/event_line.h"
#include "store/maintenance/import/batch.h"
#include "store/process/transaction.h"
#include "tests/unit/fixtures/agent.h"

static enum err
write_event(struct node *n, struct move_mark *mark, const char *id)
{
	const struct event_line l = {.stream = slice_str("order-1"),
	    .event = {.number = EVENT_NUMBER_NONE,
		.id = fixture_id(id[0]),
		.type = slice_str("placed")}};
	struct import_batch *b = import_batch_new(true);
	struct import_counts counts = {0};
	char why[IMPORT_WHY_SIZE];
	enum err e;

	assert_int_equal(import_begin(n->f.store, why), ERR_OK);
	assert_int_equal(import_batch_add(b, &l, 0, false), ERR_OK);
	import_batch_mark(b, mark);
	e = import_write(n->f.store, b, &counts, why);
	import_batch_free(&b);
	return e;
}

static enum err
put_mark(struct txn *tx, void *mark)
{
	return tbl_move_put_mark(tx, mark);
}

static void
a_mark_that_went_back_refuses_the_next_batch(void **state)
{
	struct node *n = *state;
	struct move_mark mark = {.serial = 0}, earlier;
	char why[IMPORT_WHY_SIZE];

	assert_int_equal(write_event(n, &mark, "a"), ERR_OK);
	earlier = mark;
	assert_int_equal(write_event(n, &mark, "b"), ERR_OK);
	assert_int_equal(import_check_mark(n->f.store, &mark, why), ERR_OK);

	assert_int_equal(
	    transaction_write(n->f.store, put_mark, &earlier), ERR_OK);
	assert_int_equal(
	    import_check_mark(n->f.store, &mark, why), ERR_CONFLICT);
	assert_int_equal(write_event(n, &mark, "c"), ERR_CONFLICT);
	assert_string_equal(fixture_ids(&n->f, "order-1"), "ab");

	mark.serial = 0; /* as in the next run */
	assert_int_equal(write_event(n, &mark, "c"), ERR_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		a_mark_that_went_back_refuses_the_next_batch, node_setup_open,
		node_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
