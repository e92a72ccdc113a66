#include "config.h"

#include <stdio.h>

#include "lib/array_size.h"
#include "store/bdb/env.h"
#include "store/read/recent_streams.h"
#include "tests/unit/fixtures/store.h"

#define TEXT 2000

struct probe {
	struct recent_streams recent;
	char text[TEXT]; /* the names, with a blank before each */
};

static enum err
read_recent(struct txn *tx, void *arg)
{
	struct probe *l = arg;
	struct page *pg = page_new();
	enum err e = recent_streams_read(tx, &l->recent, pg);
	struct slice name;
	size_t i, n = 0;

	l->text[0] = '\0';
	for (i = 0; i < page_count(pg); i++) {
		name = page_entry(pg, i)->stream;
		n += (size_t)snprintf(
		    l->text + n, TEXT - n, " %.*s", (int)name.n, name.p);
	}
	assert_true(n < TEXT);
	page_free(&pg);
	return e;
}

static void
look_at(struct fixture *f, struct probe *l, const char *text)
{
	assert_int_equal(fixture_run(f, TXN_READ, read_recent, l), ERR_OK);
	assert_string_equal(l->text, text);
}

static void
each_stream_comes_once_by_its_newest_event(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.recent = {.prefix = slice_str(""), .n = 2}};
	static const char *const posts[][2] = {
	    {"a", "1"}, {"b", "2"}, {"c", "3"}, {"b", "4"}, {"a", "5"}};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(posts); i++)
		fixture_post(f, posts[i][0], EXPECT_ANY, posts[i][1]);
	look_at(f, &l, " a b");
	l.recent.before = l.recent.next;
	look_at(f, &l, " c");
	assert_int_equal(l.recent.next, 0);
}

/* One stream has had all of the newest events. */
static void
one_call_looks_at_so_many_events(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.recent = {.prefix = slice_str(""), .n = 9}};
	size_t i;

	fixture_post(f, "quiet", EXPECT_ANY, "a");
	for (i = 0; i < RECENT_MAX_ROWS / 1000 + 1; i++)
		fixture_fill(f, "busy", 1000, 10);
	look_at(f, &l, " busy");
	assert_true(l.recent.next > 0);
	l.recent.before = l.recent.next;
	look_at(f, &l, " quiet");
	assert_int_equal(l.recent.next, 0);
}

static void
a_link_is_an_event_of_its_own_stream(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.recent = {.prefix = slice_str("c-"), .n = 9}};

	fixture_post(f, "other", EXPECT_ANY, "a");
	fixture_post(f, "c-1", EXPECT_ANY, "b");
	fixture_post(f, "c-2", EXPECT_ANY, "c");
	fixture_put_link(f, "c-3", "0@c-1");
	fixture_put_link(f, "c-4", "0@other");
	look_at(f, &l, " c-4 c-3 c-2 c-1");
}

static uint64_t
count_page_visits(struct fixture *f)
{
	struct env_stat stat;

	assert_int_equal(env_stat(f->env, &stat), ERR_OK);
	return stat.cache_hits + stat.cache_misses;
}

/* Each of its events lies in another block. */
static void
a_rare_category_is_listed_without_reading_its_events(void **state)
{
	enum { EVENTS = 200 };
	struct fixture *f = *state;
	struct probe l = {.recent = {.prefix = slice_str("rare-"), .n = 9}};
	uint64_t before;
	int i;

	for (i = 0; i < EVENTS; i++) {
		fixture_fill(f, "rare-1", 1, 10);
		fixture_fill(f, "busy-1", 1, 30000);
	}
	fixture_env_close(f);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	before = count_page_visits(f);
	look_at(f, &l, " rare-1");
	assert_in_range(count_page_visits(f) - before, 1, EVENTS);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(each_stream_comes_once_by_its_newest_event),
	    FIXTURE_TEST(one_call_looks_at_so_many_events),
	    FIXTURE_TEST(a_link_is_an_event_of_its_own_stream),
	    FIXTURE_TEST(a_rare_category_is_listed_without_reading_its_events),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
