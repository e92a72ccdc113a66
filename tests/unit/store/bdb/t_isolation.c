/*
 * What a reader sees of a writer that has not committed.  In the middle of its
 * transaction the writer starts the reader, and waits for its end.  If the
 * reader waited for the writer too, an alarm would end the test.
 */
#include "config.h"

#include <pthread.h>
#include <unistd.h>

#include "lib/clock.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

#define SECONDS_TO_HANG 20

typedef void look_f(struct fixture *);

struct open_write {
	struct fixture *fixture;
	struct append *append;
	look_f *look;
	enum err verdict; /* what the transaction ends with */
};

static void *
look_around(void *arg)
{
	struct open_write *w = arg;

	w->look(w->fixture);
	return NULL;
}

static enum err
write_and_look(struct txn *tx, void *arg)
{
	struct open_write *w = arg;
	struct rows rows = {.indexing = NULL};
	struct append_batch batch = {.rows = &rows, .now = clock_now_ticks()};
	pthread_t reader;

	assert_int_equal(rows_begin(&rows, tx), ERR_OK);
	assert_int_equal(append_apply(w->append, &batch), ERR_OK);
	assert_int_equal(w->append->outcome, ERR_OK);
	assert_int_equal(rows_end(&rows), ERR_OK);
	assert_int_equal(pthread_create(&reader, NULL, look_around, w), 0);
	pthread_join(reader, NULL);
	return w->verdict;
}

static void
look_during(struct fixture *f, struct append *a, look_f *look, enum err verdict)
{
	struct open_write w = {f, a, look, verdict};

	alarm(SECONDS_TO_HANG);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, write_and_look, &w), verdict);
	alarm(0);
}

static void
make_events(struct new_event *events, const char *ids)
{
	struct event ev = {.type = slice_str("t"), .data = slice_str("x")};
	size_t i;

	for (i = 0; ids[i] != '\0'; i++) {
		ev.id = fixture_id(ids[i]);
		assert_int_equal(new_event_init(&events[i], &ev), ERR_OK);
	}
}

static void
free_events(struct new_event *events, size_t n)
{
	while (n > 0)
		new_event_fini(&events[--n]);
}

static enum err
read_all_forward(struct txn *tx, void *arg)
{
	return stream_all(tx, 0, 100, arg);
}

static enum err
read_all_back(struct txn *tx, void *arg)
{
	return fixture_all_back(tx, UINT64_MAX, 100, arg);
}

static void
sees_only_ab(struct fixture *f)
{
	const struct stream_range all = {0, INT64_MAX};
	struct page *pg = page_new();

	assert_int_equal(fixture_read(f, "s", all, pg), ERR_OK);
	assert_string_equal(fixture_page_ids(f, pg), "ab");
	page_reset(pg);
	assert_int_equal(
	    fixture_run(f, TXN_READ, read_all_forward, pg), ERR_OK);
	assert_string_equal(fixture_page_ids(f, pg), "ab");
	page_reset(pg);
	assert_int_equal(fixture_run(f, TXN_READ, read_all_back, pg), ERR_OK);
	assert_string_equal(fixture_page_ids(f, pg), "ba");
	assert_int_equal(fixture_end(f), 2);
	page_free(&pg);
}

static void
sees_no_stream(struct fixture *f)
{
	const struct stream_range all = {0, INT64_MAX};
	struct page *pg = page_new();

	assert_int_equal(fixture_read(f, "new", all, pg), ERR_NO_STREAM);
	page_free(&pg);
}

static void
an_open_append_is_neither_seen_nor_waited_for(void **state)
{
	struct fixture *f = *state;
	struct new_event events[2];
	struct append a = {.stream = slice_str("s"),
	    .expected = EXPECT_ANY,
	    .events = events,
	    .n = 2};

	fixture_post(f, "s", EXPECT_NO_STREAM, "ab");
	make_events(events, "cd");
	look_during(f, &a, sees_only_ab, ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "abcd");
	free_events(events, 2);
}

static void
an_append_that_is_undone_was_never_seen(void **state)
{
	struct fixture *f = *state;
	struct new_event events[2];
	struct append a = {.stream = slice_str("s"),
	    .expected = EXPECT_ANY,
	    .events = events,
	    .n = 2};

	fixture_post(f, "s", EXPECT_NO_STREAM, "ab");
	make_events(events, "cd");
	look_during(f, &a, sees_only_ab, ERR_IO);
	sees_only_ab(f);
	assert_int_equal(fixture_faults(f), 0);
	free_events(events, 2);
}

static void
a_stream_is_there_when_its_first_append_is_committed(void **state)
{
	struct fixture *f = *state;
	struct new_event events[1];
	struct append a = {.stream = slice_str("new"),
	    .expected = EXPECT_NO_STREAM,
	    .events = events,
	    .n = 1};

	make_events(events, "a");
	look_during(f, &a, sees_no_stream, ERR_OK);
	assert_string_equal(fixture_ids(f, "new"), "a");
	free_events(events, 1);
}

static void
an_open_deletion_hides_nothing_yet(void **state)
{
	struct fixture *f = *state;
	struct append a = {.kind = APPEND_HARD_DELETE,
	    .stream = slice_str("s"),
	    .expected = EXPECT_ANY};

	fixture_post(f, "s", EXPECT_NO_STREAM, "ab");
	guid_random(&a.deletion);
	look_during(f, &a, sees_only_ab, ERR_OK);
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "c").outcome, ERR_DELETED);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_open_append_is_neither_seen_nor_waited_for),
	    FIXTURE_TEST(an_append_that_is_undone_was_never_seen),
	    FIXTURE_TEST(a_stream_is_there_when_its_first_append_is_committed),
	    FIXTURE_TEST(an_open_deletion_hides_nothing_yet),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
