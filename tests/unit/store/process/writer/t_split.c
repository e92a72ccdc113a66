#include "config.h"

#include <semaphore.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/bdb/tables/streams.h"
#include "store/process/store.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"
#include "tests/unit/fixtures/agent.h"

/* An append of one event that no thread waits for. */
struct left {
	struct new_event event;
	struct append append;
	struct change change;
	sem_t *hold; /* the writer's thread waits for it when this completes */
	enum err result;
};

static void
record_result(void *arg, enum err e)
{
	struct left *l = arg;

	l->result = e;
	if (l->hold != NULL)
		sem_wait(l->hold);
}

static void
leave(struct node *n, struct left *l, const char *stream)
{
	struct event ev = {.type = slice_str("t"), .data = slice_str("data")};

	guid_random(&ev.id);
	assert_int_equal(new_event_init(&l->event, &ev), ERR_OK);
	l->append = (struct append){.stream = slice_str(stream),
	    .who = identity_server(),
	    .expected = EXPECT_ANY,
	    .events = &l->event,
	    .n = 1};
	l->change.appends = &l->append;
	assert_int_equal(
	    submit_change_later(n->f.store, &l->change, record_result, l),
	    ERR_OK);
}

/* As a disk may leave it: of its two events the stream knows one. */
static enum err
forget_last_event(struct txn *tx, void *arg)
{
	struct slice name = slice_str(arg);
	struct stream_record r;
	enum err e = tbl_streams_get_for_update(tx, name, &r);

	r.last--;
	return e == ERR_OK ? tbl_streams_put(tx, name, &r) : e;
}

/* All of them are there before the writer is done with the first. */
static void
who_fails_a_batch_fails_alone(void **state)
{
	struct node *n = *state;
	char damaged[] = "damaged";
	struct left lefts[5] = {0};
	sem_t all_are_left;
	size_t i;

	fixture_post(&n->f, damaged, EXPECT_ANY, "ab");
	assert_int_equal(
	    transaction_write(n->f.store, forget_last_event, damaged), ERR_OK);
	sem_init(&all_are_left, 0, 0);
	lefts[0].hold = &all_are_left;
	leave(n, &lefts[0], "first");
	leave(n, &lefts[1], "before");
	leave(n, &lefts[2], damaged);
	leave(n, &lefts[3], "after");
	leave(n, &lefts[4], "after");
	sem_post(&all_are_left);
	store_close(&n->f.store); /* which tells all */
	for (i = 0; i < ARRAY_SIZE(lefts); i++) {
		assert_int_equal(lefts[i].result == ERR_OK, i != 2);
		new_event_fini(&lefts[i].event);
	}
	sem_destroy(&all_are_left);
	node_open_store(n, FIXTURE_PATIENCE_MS);
	assert_int_equal(strlen(fixture_ids(&n->f, "before")), 1);
	assert_int_equal(strlen(fixture_ids(&n->f, "after")), 2);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(
		who_fails_a_batch_fails_alone, node_setup_open, node_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
