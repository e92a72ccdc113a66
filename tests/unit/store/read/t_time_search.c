/* A search by time finds the same events as a scan, whatever the clock did. */
#include "config.h"

#include <stdlib.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/events/filter.h"
#include "store/read/feed_read.h"
#include "tests/unit/fixtures/store.h"

#define EVENTS  300
#define WINDOWS 25
#define PAGE    7
#define START   1000000 /* ticks */
#define JUMP    4000

static const char *const feeds[] = {"meter-1", "$ce-meter", "$all"};

/* By position.  Every third event is in neither the stream nor its category. */
static int64_t times[EVENTS];
static unsigned int seed;

/* The clock jumps, either way, before one event in so many. */
static void
fill(struct fixture *f, int one_in)
{
	int64_t now = START;
	size_t i;

	seed = 1;
	for (i = 0; i < EVENTS; i++) {
		now += rand_r(&seed) % 10;
		if (rand_r(&seed) % one_in == 0)
			now += rand_r(&seed) % JUMP - JUMP / 2;
		f->now = times[i] = now;
		fixture_put_type(f, i % 3 == 2 ? "other" : "meter-1", "read");
	}
}

static bool
is_expected(const char *feed, const struct filter *filter, size_t position)
{
	return (position % 3 != 2 || slice_is(slice_str(feed), "$all")) &&
	       times[position] >= filter->since &&
	       (filter->until == 0 || times[position] < filter->until);
}

static void
check_walk(struct fixture *f, const char *feed, const struct filter *filter,
    bool is_back)
{
	struct feed_read r = {.source = {.name = slice_str(feed),
				  .who = identity_server(),
				  .filter = filter},
	    .n = PAGE,
	    .is_back = is_back,
	    .at_end = is_back,
	    .resumes = true,
	    .page = page_new()};
	int seen[EVENTS] = {0};
	uint64_t position, floor;
	size_t i;

	do {
		assert_int_equal(
		    fixture_run(f, TXN_READ, feed_read_run, &r), ERR_OK);
		for (i = 0, floor = 0; i < page_count(r.page); i++) {
			position = page_entry(r.page, i)->event.position;
			assert_in_range(position, floor, EVENTS - 1);
			seen[position]++;
			floor = position;
		}
		r.from = r.walk.next;
		r.at_end = false;
	} while (is_back ? r.from >= r.begin : r.from <= r.source.stream.last);
	for (i = 0; i < EVENTS; i++)
		assert_int_equal(seen[i], is_expected(feed, filter, i));
	page_free(&r.page);
}

static void
check_feed(struct fixture *f, const char *feed)
{
	struct filter filter;
	size_t i;

	for (i = 0; i < WINDOWS; i++) {
		filter = (struct filter){
		    .since = i % 3 == 0 ? 0 : times[rand_r(&seed) % EVENTS],
		    .until = i % 3 == 1 ? 0 : times[rand_r(&seed) % EVENTS]};
		check_walk(f, feed, &filter, false);
		check_walk(f, feed, &filter, true);
	}
}

static void
check_feeds(struct fixture *f)
{
	size_t i;

	for (i = 0; i < ARRAY_SIZE(feeds); i++)
		check_feed(f, feeds[i]);
}

static void
a_few_clock_steps_hide_nothing(void **state)
{
	fill(*state, 30);
	check_feeds(*state);
}

static void
more_steps_than_runs_hide_nothing(void **state)
{
	fill(*state, 2);
	check_feeds(*state);
}

static void
an_older_store_is_searched_before_and_after_its_upgrade(void **state)
{
	struct fixture *f = *state;

	f->without_indexes = true;
	fill(f, 30);
	check_feed(f, "$all");
	fixture_upgrade(f);
	check_feeds(f);
}

/* A txn_body_f. */
static enum err
check_ranges_are_exact(struct txn *tx, void *arg)
{
	const struct time_window window = {.since = times[EVENTS / 2]};
	struct time_ranges found;
	int64_t position;
	size_t i;

	(void)arg;
	assert_int_equal(time_runs_find(tx, &window, &found), ERR_OK);
	assert_true(found.n > 0);
	for (i = 0; i < found.n; i++)
		for (position = found.ranges[i].from;
		     position <= found.ranges[i].to; position++)
			assert_true(times[position] >= window.since);
	return ERR_OK;
}

static void
a_few_clock_steps_cause_no_scan(void **state)
{
	fill(*state, 30);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, check_ranges_are_exact, NULL),
	    ERR_OK);
}

/* A txn_body_f. */
static enum err
check_seeks(struct txn *tx, void *arg)
{
	struct source s = {.name = slice_str("$all"), .who = identity_server()};
	int64_t place, first;
	size_t i;

	(void)arg;
	assert_int_equal(source_open(tx, &s), ERR_OK);
	for (i = 0; i < EVENTS; i++) {
		first = 0;
		while (times[first] < times[i])
			first++;
		assert_int_equal(
		    source_find_time(tx, &s, times[i], &place), ERR_OK);
		assert_int_equal(place, first);
	}
	return ERR_OK;
}

static void
a_seek_finds_the_first_event_of_its_time(void **state)
{
	fill(*state, 2);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, check_seeks, NULL), ERR_OK);
}

/* A txn_body_f.  arg is a time, and becomes its place in $all. */
static enum err
seek_all(struct txn *tx, void *arg)
{
	struct source s = {.name = slice_str("$all"), .who = identity_server()};

	assert_int_equal(source_open(tx, &s), ERR_OK);
	return source_find_time(tx, &s, *(int64_t *)arg, arg);
}

static void
a_seek_passes_the_accounts_before_a_moved_history(void **state)
{
	struct fixture *f = *state;
	int64_t within = START + 3, after = START + 100;

	f->now = START + JUMP;
	fixture_put_type(f, "$users", "$User");
	f->now = START;
	fixture_fill(f, "meter-1", 10, 1);
	assert_int_equal(fixture_run(f, TXN_READ, seek_all, &within), ERR_OK);
	assert_int_equal(within, 4);
	assert_int_equal(fixture_run(f, TXN_READ, seek_all, &after), ERR_OK);
	assert_int_equal(after, 11);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_few_clock_steps_hide_nothing),
	    FIXTURE_TEST(more_steps_than_runs_hide_nothing),
	    FIXTURE_TEST(
		an_older_store_is_searched_before_and_after_its_upgrade),
	    FIXTURE_TEST(a_few_clock_steps_cause_no_scan),
	    FIXTURE_TEST(a_seek_finds_the_first_event_of_its_time),
	    FIXTURE_TEST(a_seek_passes_the_accounts_before_a_moved_history),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
