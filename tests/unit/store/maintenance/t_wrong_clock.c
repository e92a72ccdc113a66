/*
 * t_wrong_clock - whatever the clock did, reads show all live events, and a
 * scavenge removes the expired ones.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/clock.h"
#include "lib/identity.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/maintenance/scavenge.h"
#include "store/read/feed_read.h"
#include "tests/unit/fixtures/store.h"

#define HOUR       ((int64_t)3600 * CLOCK_TICKS_PER_S)
#define YEAR       (HOUR * 24 * 365)
#define MAX_EVENTS 5000
#define STREAM     "session-1"

/* By number.  None is within minutes of a whole hour. */
static int64_t ages[MAX_EVENTS];
static int64_t count, limit;

static void
post(struct fixture *f, size_t n, int64_t age)
{
	f->now = clock_now_ticks() - age;
	assert_int_equal(fixture_fill(f, STREAM, n, 10).outcome, ERR_OK);
	while (n-- > 0)
		ages[count++] = age;
}

static void
keep_for(struct fixture *f, int hours)
{
	char document[32];

	snprintf(document, sizeof(document), "{\"$maxAge\":%d}", hours * 3600);
	limit = hours * HOUR;
	fixture_describe(f, STREAM, document);
}

/* Page through a feed as the protocols do.  Returns where it says it begins. */
static int64_t
check_walk(struct fixture *f, const char *feed, bool is_back)
{
	struct feed_read r = {
	    .source = {.name = slice_str(feed), .who = identity_server()},
	    .n = 7,
	    .is_back = is_back,
	    .at_end = is_back,
	    .resumes = true,
	    .page = page_new()};
	char seen[MAX_EVENTS] = {0};
	int64_t number;
	size_t i;

	do {
		assert_int_equal(
		    fixture_run(f, TXN_READ, feed_read_run, &r), ERR_OK);
		for (i = 0; i < page_count(r.page); i++)
			seen[entry_subject(page_entry(r.page, i))->number]++;
		r.from = r.walk.next;
		r.at_end = false;
	} while (is_back ? r.from >= r.begin : r.from <= r.source.stream.last);
	for (number = 0; number < count; number++)
		assert_int_equal(seen[number], ages[number] < limit);
	page_free(&r.page);
	return r.begin;
}

static int64_t
check_reads(struct fixture *f)
{
	check_walk(f, "$ce-session", false);
	check_walk(f, "$ce-session", true);
	check_walk(f, STREAM, false);
	return check_walk(f, STREAM, true);
}

/* A txn_body_f.  The last event stays if any other does. */
static enum err
check_stored(struct txn *tx, void *unused)
{
	struct stream_record r;
	bool has_any = false, stays;
	uint64_t position;
	int64_t n;

	(void)unused;
	assert_int_equal(tbl_streams_get(tx, slice_str(STREAM), &r), ERR_OK);
	for (n = 0; n < count; n++) {
		stays = ages[n] < limit || (has_any && n == count - 1);
		has_any = has_any || stays;
		assert_int_equal(tbl_events_position(tx, r.id, n, &position),
		    stays ? ERR_OK : ERR_NO_EVENT);
	}
	return ERR_OK;
}

static void
check_scavenge(struct fixture *f)
{
	struct scavenge s = {0};

	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_int_equal(s.damaged, 0);
	assert_int_equal(fixture_faults(f), 0);
	assert_int_equal(fixture_run(f, TXN_READ, check_stored, NULL), ERR_OK);
	check_reads(f);
}

static void
a_clock_that_was_behind_hides_no_live_event(void **state)
{
	struct fixture *f = *state;

	count = 0;
	post(f, 1750, 48 * HOUR);
	post(f, 50, 0);
	post(f, 10, YEAR);
	post(f, 50, 0);
	keep_for(f, 24);
	assert_int_equal(check_reads(f), 1750);
}

static void
a_clock_that_was_ahead_keeps_no_later_event(void **state)
{
	struct fixture *f = *state;

	count = 0;
	post(f, 5, 50 * HOUR);
	post(f, 1, -YEAR);
	post(f, 3000, 48 * HOUR);
	post(f, 5, 0);
	keep_for(f, 24);
	assert_int_equal(check_reads(f), 5);
	check_scavenge(f);
}

/* The limit shrinks, as if time passed. */
static void
check_jumps(struct fixture *f, int jumps)
{
	unsigned int seed = (unsigned int)jumps;
	int64_t age;
	int hours;

	for (count = 0; jumps > 0; jumps--) {
		age = (rand_r(&seed) % 50 - 5) * HOUR + HOUR / 2;
		for (hours = rand_r(&seed) % 4; hours >= 0; hours--) {
			post(f, 1 + (size_t)rand_r(&seed) % 9,
			    age + hours * HOUR);
			fixture_put_type(f, "other", "noted");
		}
	}
	for (hours = 41; hours > 0; hours -= 8) {
		keep_for(f, hours);
		check_reads(f);
		check_scavenge(f);
	}
}

static void
a_few_jumps_lose_and_keep_nothing(void **state)
{
	check_jumps(*state, TIME_RUNS_MAX / 2);
}

static void
nor_do_more_than_there_are_runs(void **state)
{
	check_jumps(*state, TIME_RUNS_MAX * 6);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_clock_that_was_behind_hides_no_live_event),
	    FIXTURE_TEST(a_clock_that_was_ahead_keeps_no_later_event),
	    FIXTURE_TEST(a_few_jumps_lose_and_keep_nothing),
	    FIXTURE_TEST(nor_do_more_than_there_are_runs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
