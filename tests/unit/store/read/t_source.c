/* What feeds of all kinds have in common. */
#include "config.h"

#include <string.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/page.h"
#include "store/read/feed_read.h"
#include "tests/unit/fixtures/store.h"

#define SECOND INT64_C(10000000) /* ticks */

static const char *const names[] = {"order-1", "$ce-order", "$all"};

/* Positions 0 to 5, of which $all has one more in the middle. */
static void
fill(struct fixture *f)
{
	fixture_fill(f, "order-1", 3, 10);
	fixture_put_type(f, "plain", "t");
	fixture_fill(f, "order-1", 2, 10);
}

static void
a_walk_down_has_the_same_events(void **state)
{
	struct fixture *f = *state;
	struct page *pg = page_new();
	size_t i;

	fill(f);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		struct source s = {
		    .name = slice_str(names[i]), .who = identity_server()};
		struct source_walk w = {.from = -1, .n = 2, .is_back = true};

		assert_int_equal(fixture_walk(f, &s, &w, pg), ERR_OK);
		assert_int_equal(page_count(pg), 2);
		assert_int_equal(
		    source_place(&s, page_entry(pg, 1)), s.stream.last);
		assert_int_equal(w.next, s.stream.last - 2);
	}
	page_free(&pg);
}

/* All events are too old, so that a filter has none to scan. */
static void
a_walk_down_ends_before_the_first_number(void **state)
{
	struct fixture *f = *state;
	struct filter filter = {.since = 0};
	struct source s = {.name = slice_str("old"), .filter = &filter};
	struct source_walk w = {.from = -1, .n = 2, .is_back = true};
	struct page *pg = page_new();

	f->now = 100 * SECOND;
	fixture_fill(f, "old", 5, 10);
	fixture_describe(f, "old", "{\"$maxAge\":10}");
	assert_true(filter_list_set(&filter.types, slice_str("wanted")));
	assert_int_equal(fixture_walk(f, &s, &w, pg), ERR_OK);
	assert_int_equal(page_count(pg), 0);
	assert_int_equal(w.next, -1);
	page_free(&pg);
}

/* However many there are: a reader that resumes would read them all in vain. */
static void
who_goes_on_passes_what_is_hidden(void **state)
{
	struct fixture *f = *state;
	struct feed_read r = {.source = {.name = slice_str("s")},
	    .n = 2,
	    .resumes = true,
	    .page = page_new()};

	f->now = 100 * SECOND;
	fixture_fill(f, "s", 40, 10);
	fixture_describe(f, "s", "{\"$maxAge\":1000000}");
	f->now = 0;
	fixture_put_type(f, "s", "t");
	assert_int_equal(fixture_run(f, TXN_READ, feed_read_run, &r), ERR_OK);
	assert_int_equal(page_count(r.page), 0);
	r.from = r.walk.next;
	assert_int_equal(r.from, 40);
	assert_int_equal(fixture_run(f, TXN_READ, feed_read_run, &r), ERR_OK);
	assert_int_equal(page_count(r.page), 1);
	page_free(&r.page);
}

static size_t
count_shown_since(struct fixture *f, uint64_t position)
{
	struct filter filter = {.shows_hidden = true, .hidden_since = position};
	struct source s = {.name = slice_str("order-1"), .filter = &filter};
	struct source_walk w = {.n = 10};
	struct page *pg = page_new();
	size_t n;

	assert_int_equal(fixture_walk(f, &s, &w, pg), ERR_OK);
	n = page_count(pg);
	page_free(&pg);
	return n;
}

static void
retention_from_after_a_position_hides_nothing_there(void **state)
{
	struct fixture *f = *state;
	struct event settings = {.type = slice_str("settings"),
	    .data = slice_str(
		"{\"$categoryRetention\":{\"order\":{\"$maxCount\":1}}}")};
	uint64_t before;

	fixture_fill(f, "order-1", 3, 10);
	fixture_describe(f, "order-1", "{\"$tb\":1}");
	before = fixture_end(f);
	assert_int_equal(
	    fixture_put(f, "$settings", &settings).outcome, ERR_OK);
	assert_int_equal(count_shown_since(f, before), 2);
	assert_int_equal(count_shown_since(f, fixture_end(f)), 1);
}

/* With which (a+)+ takes more steps than it may, and than most do. */
#define TOO_LONG "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!"
#define LONG     "aaaaaaaaaaaa!"

static enum err
walk_by_pattern(struct fixture *f, const char *name, struct source_walk *w)
{
	const struct filter_expression x = {
	    true, slice_str("^(a+)+$"), NULL, 0};
	char why[PATTERN_WHY_SIZE];
	struct filter filter;
	struct source s = {.name = slice_str(name),
	    .who = identity_server(),
	    .filter = &filter};
	struct page *pg = page_new();
	enum err e;

	assert_true(filter_expression_parse(&x, &filter, why));
	e = fixture_walk(f, &s, w, pg);
	filter_fini(&filter);
	page_free(&pg);
	return e;
}

static void
a_pattern_that_takes_too_long_is_an_error(void **state)
{
	struct fixture *f = *state;
	struct source_walk w;
	size_t i;

	fixture_put_type(f, "order-1", TOO_LONG);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		w = (struct source_walk){.n = 1, .max_hidden = 100};
		assert_int_equal(
		    walk_by_pattern(f, names[i], &w), ERR_TOO_COMPLEX);
	}
}

static void
a_pattern_that_takes_long_ends_a_walk_early(void **state)
{
	struct fixture *f = *state;
	struct source_walk w;
	size_t i;

	for (i = 0; i < 200; i++)
		fixture_put_type(f, "order-1", LONG);
	for (i = 0; i < ARRAY_SIZE(names); i++) {
		w = (struct source_walk){
		    .n = 1, .max_hidden = SOURCE_MAX_HIDDEN};
		assert_int_equal(walk_by_pattern(f, names[i], &w), ERR_OK);
		assert_in_range(w.next, 1, 100);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_walk_down_has_the_same_events),
	    FIXTURE_TEST(a_walk_down_ends_before_the_first_number),
	    FIXTURE_TEST(who_goes_on_passes_what_is_hidden),
	    FIXTURE_TEST(retention_from_after_a_position_hides_nothing_there),
	    FIXTURE_TEST(a_pattern_that_takes_too_long_is_an_error),
	    FIXTURE_TEST(a_pattern_that_takes_long_ends_a_walk_early),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
