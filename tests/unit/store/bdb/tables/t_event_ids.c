/* Event ids, in a stream's first row of positions and in their own table. */
#include "config.h"

#include <pthread.h>

#include "lib/array_size.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/positions.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/model.h"

#define SHORT 5   /* events of stream 1 */
#define LONG  300 /* and of stream 2 */

static enum err
count_rows(struct txn *tx, void *n)
{
	return tbl_count(tx, TABLE_EVENT_IDS, slice("", 0), n);
}

static uint64_t
ids_in_table(struct fixture *f)
{
	uint64_t n;

	assert_int_equal(fixture_run(f, TXN_READ, count_rows, &n), ERR_OK);
	return n;
}

static struct guid
id_of(uint64_t stream_id, int64_t number)
{
	return model_id(
	    &(struct model_event){.stream_id = stream_id, .number = number});
}

static void
run_on_two_streams(struct fixture *f, txn_body_f *body)
{
	static struct model m;

	memset(&m, 0, sizeof(m));
	model_commit_append(f, &m, (struct model_batch){1, SHORT, 1});
	model_commit_append(f, &m, (struct model_batch){2, LONG, 1});
	assert_int_equal(fixture_run(f, TXN_WRITE, body, NULL), ERR_OK);
}

static void
ids_move_to_the_table_when_their_stream_outgrows_its_row(void **state)
{
	static struct model m;

	model_commit_append(
	    *state, &m, (struct model_batch){1, EVENT_IDS_IN_ROW, 1});
	assert_int_equal(ids_in_table(*state), 0);
	model_expect(*state, &m);
	model_commit_append(*state, &m, (struct model_batch){1, 1, 1});
	assert_int_equal(ids_in_table(*state), EVENT_IDS_IN_ROW + 1);
	model_expect(*state, &m);
}

static void
ids_of_removed_events_move_too(void **state)
{
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 30, 1});
	model_commit_change(*state, &m, 0, 30, MODEL_REMOVED);
	model_expect(*state, &m);
	model_commit_append(*state, &m, (struct model_batch){1, 3, 1});
	model_expect(*state, &m);
}

static enum err
insert_again(struct txn *tx, void *unused)
{
	const struct guid in_row = id_of(1, 0), in_table = id_of(2, 0);

	(void)unused;
	assert_int_equal(
	    tbl_event_ids_insert(tx, 1, &in_row, SHORT), ERR_TAKEN);
	assert_int_equal(tbl_event_ids_insert(tx, 1, &in_row, LONG), ERR_TAKEN);
	assert_int_equal(
	    tbl_event_ids_insert(tx, 2, &in_table, LONG), ERR_TAKEN);
	return tbl_event_ids_insert(tx, 2, &in_row, LONG);
}

static void
a_stream_takes_an_id_only_once(void **state)
{
	run_on_two_streams(*state, insert_again);
}

/* Enough for the short stream to outgrow its row. */
static struct new_ids
many_ids(struct new_event events[LONG])
{
	size_t i;

	for (i = 0; i < LONG; i++)
		guid_random(&events[i].id);
	return (struct new_ids){1, SHORT, events, LONG};
}

static enum err
insert_many(struct txn *tx, void *unused)
{
	static struct new_event events[LONG];
	const struct new_ids ids = many_ids(events);
	struct guid id;
	int64_t i, number;

	(void)unused;
	assert_int_equal(tbl_event_ids_insert_all(tx, &ids), ERR_OK);
	for (i = 0; i < SHORT + LONG; i++) {
		id = i < SHORT ? id_of(1, i) : events[i - SHORT].id;
		assert_int_equal(
		    tbl_event_ids_get(tx, 1, &id, &number), ERR_OK);
		assert_int_equal(number, i);
	}
	return ERR_OK;
}

static void
many_ids_move_to_the_table_together_with_those_of_the_row(void **state)
{
	run_on_two_streams(*state, insert_many);
	assert_int_equal(ids_in_table(*state), SHORT + 2 * LONG);
}

static enum err
insert_many_with_a_double(struct txn *tx, void *unused)
{
	static struct new_event events[LONG];
	struct new_ids ids = many_ids(events);

	(void)unused;
	events[LONG - 1].id = events[0].id;
	assert_int_equal(tbl_event_ids_insert_all(tx, &ids), ERR_TAKEN);
	events[LONG - 1].id = id_of(1, 0);
	assert_int_equal(tbl_event_ids_insert_all(tx, &ids), ERR_TAKEN);
	events[LONG - 1].id = id_of(2, 0);
	ids = (struct new_ids){2, LONG, events, LONG};
	assert_int_equal(tbl_event_ids_insert_all(tx, &ids), ERR_TAKEN);
	return ERR_OK;
}

static void
none_of_many_ids_is_added_if_one_is_known(void **state)
{
	run_on_two_streams(*state, insert_many_with_a_double);
	assert_int_equal(ids_in_table(*state), LONG);
}

static enum err
share_number(struct txn *tx, void *unused)
{
	const struct guid own = id_of(1, 2), other = fixture_id('x');
	int64_t first, second;

	(void)unused;
	assert_int_equal(tbl_event_ids_insert(tx, 1, &other, 2), ERR_OK);
	assert_int_equal(tbl_event_ids_get(tx, 1, &own, &first), ERR_OK);
	assert_int_equal(tbl_event_ids_get(tx, 1, &other, &second), ERR_OK);
	assert_true(first == 2 && second == 2);
	return ERR_OK;
}

static void
a_second_id_of_a_number_does_not_replace_the_first(void **state)
{
	run_on_two_streams(*state, share_number);
}

static enum err
forget_all_but_one(struct txn *tx, void *unused)
{
	static const size_t lengths[] = {0, SHORT, LONG};
	uint64_t stream_id;
	struct guid id;
	int64_t number;
	size_t n;

	(void)unused;
	for (stream_id = 1; stream_id <= 2; stream_id++) {
		n = 2;
		assert_int_equal(
		    tbl_event_ids_forget(tx, stream_id, 3, &n), ERR_OK);
		assert_int_equal(n, 2);
		n = 1000;
		assert_int_equal(
		    tbl_event_ids_forget(tx, stream_id, 3, &n), ERR_OK);
		assert_int_equal(n, lengths[stream_id] - 3);
		id = id_of(stream_id, 3);
		assert_int_equal(
		    tbl_event_ids_get(tx, stream_id, &id, &number), ERR_OK);
		id = id_of(stream_id, 4);
		assert_int_equal(
		    tbl_event_ids_remove(tx, stream_id, &id), ERR_NO_EVENT);
	}
	return ERR_OK;
}

static void
forgetting_keeps_the_id_that_it_is_told_to(void **state)
{
	run_on_two_streams(*state, forget_all_but_one);
}

static enum err
read_in_steps(struct txn *tx, void *unused)
{
	struct id_row last = {0}, before = {0}, rows[3];
	size_t i, n, total = 0;
	struct guid id;

	(void)unused;
	do {
		n = ARRAY_SIZE(rows);
		assert_int_equal(
		    tbl_event_ids_read(tx, &last, rows, &n), ERR_OK);
		for (i = 0; i < n; before = rows[i++], total++) {
			id = id_of(rows[i].stream_id, rows[i].number);
			assert_int_equal(guid_cmp(&id, &rows[i].id), 0);
			assert_true(rows[i].stream_id > before.stream_id ||
				    guid_cmp(&id, &before.id) > 0);
		}
	} while (n > 0);
	assert_int_equal(total, SHORT + LONG);
	return ERR_OK;
}

static void
a_walk_finds_each_id_once_wherever_it_is(void **state)
{
	run_on_two_streams(*state, read_in_steps);
}

/* A write and a read that take turns. */
struct race {
	struct fixture *f;
	pthread_barrier_t turn;
};

static enum err
move_ids_and_abort(struct txn *tx, void *arg)
{
	struct race *race = arg;

	assert_int_equal(tbl_event_ids_move_to_table(tx, 1), ERR_OK);
	assert_int_equal(tbl_positions_flush(tx), ERR_OK);
	pthread_barrier_wait(&race->turn);
	pthread_barrier_wait(&race->turn);
	return ERR_INVALID;
}

static void *
run_write(void *arg)
{
	struct race *race = arg;

	fixture_run(race->f, TXN_WRITE, move_ids_and_abort, race);
	return NULL;
}

static enum err
find_id_across_abort(struct txn *tx, void *arg)
{
	const struct guid id = id_of(1, 2);
	struct race *race = arg;
	pthread_t writer;
	int64_t number;
	enum err e;

	assert_int_equal(pthread_create(&writer, NULL, run_write, race), 0);
	pthread_barrier_wait(&race->turn);
	e = tbl_event_ids_get(tx, 1, &id, &number);
	pthread_barrier_wait(&race->turn);
	pthread_join(writer, NULL);
	return e == ERR_OK ? tbl_event_ids_get(tx, 1, &id, &number) : e;
}

static void
a_read_finds_an_id_whose_move_is_aborted(void **state)
{
	struct race race = {.f = *state};
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, SHORT, 1});
	pthread_barrier_init(&race.turn, NULL, 2);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, find_id_across_abort, &race), ERR_OK);
	pthread_barrier_destroy(&race.turn);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(
		ids_move_to_the_table_when_their_stream_outgrows_its_row),
	    FIXTURE_TEST(ids_of_removed_events_move_too),
	    FIXTURE_TEST(a_stream_takes_an_id_only_once),
	    FIXTURE_TEST(
		many_ids_move_to_the_table_together_with_those_of_the_row),
	    FIXTURE_TEST(none_of_many_ids_is_added_if_one_is_known),
	    FIXTURE_TEST(a_second_id_of_a_number_does_not_replace_the_first),
	    FIXTURE_TEST(forgetting_keeps_the_id_that_it_is_told_to),
	    FIXTURE_TEST(a_walk_finds_each_id_once_wherever_it_is),
	    FIXTURE_TEST(a_read_finds_an_id_whose_move_is_aborted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
