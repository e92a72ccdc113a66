/*
 * t_scavenge_plan - what a scavenge leaves unread, and what changes between its
 * plan and its writes.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/bdb/tables/sweep_queue.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/scavenge.h"
#include "store/maintenance/scavenge_batch.h"
#include "store/maintenance/scavenge_walk.h"
#include "store/write/erasure.h"
#include "tests/unit/fixtures/store.h"

#define HOUR ((int64_t)3600 * CLOCK_TICKS_PER_S)

/* The ids of what a stream shows. */
static const char *
shown(struct fixture *f, const char *stream)
{
	const struct stream_range all = {0, INT64_MAX};
	struct page *pg = page_new();

	assert_int_equal(fixture_read(f, stream, all, pg), ERR_OK);
	fixture_page_ids(f, pg);
	page_free(&pg);
	return f->ids;
}

struct meddler {
	struct fixture *f;
	void (*act)(struct fixture *);
};

/* Once: after the first write of a plan, and before the others. */
static bool
meddle(void *arg, const struct scavenge *s)
{
	struct meddler *m = arg;

	if (s->events > 0 && m->act != NULL) {
		m->act(m->f);
		m->act = NULL;
	}
	return true;
}

static enum err
stop_queueing(struct txn *tx, void *unused)
{
	(void)unused;
	return tbl_sweep_queue_put_limit(tx, 0);
}

/* With another stream before "s", and with writes that rely on their plan. */
static void
scavenge_despite(struct fixture *f, void (*act)(struct fixture *))
{
	struct scavenge s = {.go_on = meddle, .arg = &(struct meddler){f, act}};

	fixture_fill(f, "earlier", BATCH_MAX_ROWS, 10);
	fixture_delete(f, "earlier", APPEND_SOFT_DELETE, EXPECT_ANY);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, stop_queueing, NULL), ERR_OK);
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_int_equal(s.damaged, 0);
	assert_int_equal(fixture_faults(f), 0);
}

static void
append_one(struct fixture *f)
{
	fixture_post(f, "s", EXPECT_ANY, "d");
}

static void
a_stream_that_is_recreated_meanwhile_keeps_its_new_event(void **state)
{
	fixture_post(*state, "s", EXPECT_ANY, "abc");
	fixture_delete(*state, "s", APPEND_SOFT_DELETE, EXPECT_ANY);
	scavenge_despite(*state, append_one);
	assert_string_equal(shown(*state, "s"), "d");
}

static void
delete_for_good(struct fixture *f)
{
	fixture_delete(f, "s", APPEND_HARD_DELETE, EXPECT_ANY);
}

static void
a_tombstone_that_comes_meanwhile_keeps_its_bytes(void **state)
{
	fixture_post(*state, "s", EXPECT_ANY, "abc");
	fixture_describe(*state, "s", "{\"$tb\":3}");
	scavenge_despite(*state, delete_for_good);
}

static void
lift_limit(struct fixture *f)
{
	fixture_describe(f, "s", "{\"$maxCount\":2000}");
}

static void
events_that_are_shown_again_meanwhile_stay(void **state)
{
	fixture_fill(*state, "s", 2048, 10);
	fixture_describe(*state, "s", "{\"$maxCount\":1}");
	scavenge_despite(*state, lift_limit);
	assert_int_equal(strlen(shown(*state, "s")), 2000);
}

static void
erase_first(struct fixture *f)
{
	struct erasure er = {.items = {{.stream = slice_str("s")}}, .n = 1};
	struct append a = {.kind = APPEND_EMPTY,
	    .stream = slice_str(ERASURE_STREAM),
	    .expected = EXPECT_ANY,
	    .who = identity_server()};

	assert_int_equal(
	    fixture_change(f, &(struct change){.appends = &a, .erasure = &er}),
	    ERR_OK);
}

static void
an_event_that_is_erased_meanwhile_counts_with_its_new_size(void **state)
{
	fixture_fill(*state, "s", 3, 500);
	fixture_describe(*state, "s", "{\"$maxCount\":1}");
	scavenge_despite(*state, erase_first);
}

static void
close_segment(struct fixture *f)
{
	struct reclaim r = {.scope = RECLAIM_EVERYTHING};

	assert_int_equal(reclaim_run(f->env, &r), ERR_OK);
}

static void
age_is_told_in_old_mixed_and_young_segments(void **state)
{
	struct fixture *f = *state;

	f->now = clock_now_ticks() - 2 * HOUR;
	fixture_describe(f, "s", "{\"$maxAge\":3600}");
	fixture_describe(f, "old", "{\"$maxAge\":3600}");
	fixture_post(f, "s", EXPECT_ANY, "ab");
	fixture_post(f, "old", EXPECT_ANY, "xy");
	close_segment(f);
	fixture_post(f, "s", EXPECT_ANY, "c");
	f->now = 0;
	fixture_post(f, "s", EXPECT_ANY, "d");
	close_segment(f);
	fixture_post(f, "s", EXPECT_ANY, "e");
	close_segment(f);
	scavenge_despite(f, NULL);
	fixture_describe(f, "s", "{}");
	fixture_describe(f, "old", "{}");
	assert_string_equal(shown(f, "s"), "de");
	assert_string_equal(shown(f, "old"), "");
}

static void
hide_in_every_way(struct fixture *f)
{
	static const char *const streams[] = {
	    "count", "age", "tb", "soft", "hard", "limited-1"};
	const struct event settings = {.type = slice_str("t"),
	    .flags = EVENT_DATA_IS_JSON,
	    .data = slice_str(
		"{\"$categoryRetention\":{\"limited\":{\"$maxCount\":1}}}")};
	size_t i;

	assert_int_equal(
	    fixture_put(f, "$settings", &settings).outcome, ERR_OK);
	fixture_describe(f, "count", "{\"$maxCount\":1}");
	fixture_describe(f, "hard", "{}");
	fixture_describe(f, "tb", "{}");
	f->now = clock_now_ticks() - 2 * HOUR;
	for (i = 0; i < ARRAY_SIZE(streams); i++)
		fixture_post(f, streams[i], EXPECT_ANY, "abc");
	fixture_describe(f, "age", "{\"$maxAge\":3600}");
	fixture_describe(f, "tb", "{\"$tb\":1}");
	fixture_delete(f, "soft", APPEND_SOFT_DELETE, EXPECT_ANY);
	fixture_delete(f, "hard", APPEND_HARD_DELETE, EXPECT_ANY);
	fixture_fill(f, "limited-2", 1000, 10);
	fixture_describe(f, "limited-2", "{\"$tb\":1}");
}

static uint64_t
count_visited(struct fixture *f)
{
	struct scavenge s = {.visits_all = false};

	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
	return s.streams;
}

static void
add_many_streams(struct fixture *f)
{
	char name[16];
	int i;

	for (i = 0; i < WALK_MIN_STREAMS; i++) {
		snprintf(name, sizeof(name), "s%d", i);
		fixture_fill(f, name, 1, 10);
	}
}

static void
among_many_streams_it_looks_at_few_and_misses_nothing(void **state)
{
	struct scavenge all = {.visits_all = true};
	struct fixture *f = *state;

	add_many_streams(f);
	hide_in_every_way(f);
	assert_int_equal(count_visited(f), 9);
	assert_int_equal(count_visited(f), 2); /* of the category */
	assert_int_equal(scavenge_run(f->env, &all), ERR_OK);
	assert_true(all.streams > WALK_MIN_STREAMS);
	assert_int_equal(all.events + all.ids, 0);
}

static bool
has_removed_nothing(void *unused, const struct scavenge *s)
{
	(void)unused;
	return s->events == 0;
}

static void
older_streams_go_first_whatever_their_names(void **state)
{
	struct scavenge s = {.go_on = has_removed_nothing, .visits_all = true};
	struct fixture *f = *state;

	add_many_streams(f);
	fixture_fill(f, "z", BATCH_MAX_ROWS + 1, 10);
	fixture_post(f, "a", EXPECT_ANY, "ab");
	fixture_describe(f, "a", "{\"$maxCount\":1}");
	fixture_describe(f, "z", "{\"$maxCount\":1}");
	assert_int_equal(scavenge_run(f->env, &s), ERR_UNAVAILABLE);
	fixture_describe(f, "a", "{}");
	assert_string_equal(shown(f, "a"), "ab");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(older_streams_go_first_whatever_their_names),
	    FIXTURE_TEST(
		a_stream_that_is_recreated_meanwhile_keeps_its_new_event),
	    FIXTURE_TEST(a_tombstone_that_comes_meanwhile_keeps_its_bytes),
	    FIXTURE_TEST(events_that_are_shown_again_meanwhile_stay),
	    FIXTURE_TEST(
		an_event_that_is_erased_meanwhile_counts_with_its_new_size),
	    FIXTURE_TEST(age_is_told_in_old_mixed_and_young_segments),
	    FIXTURE_TEST(among_many_streams_it_looks_at_few_and_misses_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
