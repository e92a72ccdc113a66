#include "config.h"

#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/events/filter.h"
#include "store/events/filter_expression.h"
#include "store/events/page.h"
#include "store/maintenance/scavenge.h"
#include "store/read/source.h"
#include "tests/unit/fixtures/store.h"

#define TEXT   8000
#define EVENTS 300
#define SECOND INT64_C(10000000) /* ticks */

/* What a reader is shown of one page: the events' positions. */
struct probe {
	const struct identity *who;
	struct filter filter;
	struct source_walk walk;
	struct page *page;
	char text[TEXT];
	size_t n; /* of text */
};

static void
run_probe(struct fixture *f, struct probe *l)
{
	struct source all = {
	    .name = slice_str("$all"), .who = l->who, .filter = &l->filter};
	size_t i;

	l->page = page_new();
	assert_int_equal(fixture_walk(f, &all, &l->walk, l->page), ERR_OK);
	if (l->walk.is_back)
		page_reverse(l->page); /* so that pages make one list */
	for (i = 0; i < page_count(l->page); i++)
		l->n += (size_t)snprintf(l->text + l->n, TEXT - l->n, " %d",
		    (int)page_entry(l->page, i)->event.position);
	assert_true(l->n < TEXT);
	page_free(&l->page);
}

static void
want(struct probe *l, const char *types, const char *streams)
{
	*l = (struct probe){.walk = {.n = 7, .max_hidden = 10}};
	assert_true(filter_list_set(&l->filter.types, slice_str(types)));
	assert_true(filter_list_set(&l->filter.streams, slice_str(streams)));
}

/* Read all pages, one way. */
static void
read_through(struct fixture *f, struct probe *l, bool is_back)
{
	int64_t end = (int64_t)fixture_end(f);

	l->walk.is_back = is_back;
	for (l->walk.next = is_back ? end - 1 : 0;
	     l->walk.next >= 0 && l->walk.next < end;) {
		l->walk.from = l->walk.next;
		run_probe(f, l);
	}
}

/* In three categories and in none, of three types, and links among them. */
static void
fill(struct fixture *f)
{
	static const char *const names[] = {"none", "x-", "y-z-", "z-"};
	static const char *const types[] = {"a", "b", "ab"};
	char stream[32];
	int i;

	for (i = 0; i < EVENTS; i++) {
		snprintf(stream, sizeof(stream), "%s%d", names[i % 4], i % 11);
		if (i % 13 == 12)
			fixture_put_link(f, stream, "0@x-1");
		else
			fixture_put_type(f, stream, types[i * i % 7 % 3]);
	}
}

/*
 * A name that nothing has, and that is no index, has the second of each pair
 * scan all events.
 */
static void
an_index_tells_the_same_as_a_look_at_all(void **state)
{
	static const char *const pairs[][4] = {
	    {"a", "", "a,?*", ""},
	    {"a,ab,a", "", "a,ab,?*", ""},
	    {"nothing", "", "?*", ""},
	    {"b", "x*", "b,?*", "x*"},
	    {"", "x-1,x-2", "", "x-1,x-2,?"},
	    {"", "y-z-*,z-1", "", "y-z-*,z-1,?"},
	};
	struct fixture *f = *state;
	struct scavenge s = {.go_on = NULL};
	struct probe by_index, by_all;
	size_t i, round;

	fill(f);
	for (round = 0; round < 2; round++) {
		for (i = 0; i < 2 * ARRAY_SIZE(pairs); i++) {
			const char *const *p = pairs[i / 2];

			want(&by_index, p[0], p[1]);
			read_through(f, &by_index, i % 2 == 1);
			want(&by_all, p[2], p[3]);
			read_through(f, &by_all, i % 2 == 1);
			assert_string_equal(by_index.text, by_all.text);
			assert_int_equal(by_index.n == 0, i / 2 == 2);
		}
		fixture_delete(f, "z-3", APPEND_SOFT_DELETE, EXPECT_ANY);
		fixture_describe(f, "none8", "{\"$maxCount\":2}");
		assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	}
}

/* As clients that speak gRPC expect it. */
static void
an_expression_leaves_out_what_it_says(void **state)
{
	static const struct {
		struct filter_expression x;
		const char *shown;
	} cases[] = {
	    {{.regex = {"^", 1}}, " 0 1 2 3 4"},
	    {{.regex = {"^[^$].*", 7}}, " 0 1 3"},
	    {{.regex = {"^x-", 3}}, " 0 1"},
	    {{.regex = {"-[1-9]$", 7}}, " 0 1 2 4"},
	    {{.regex = {"^\\$", 3}}, " 2 4"},
	    {{true, .regex = {"^[^$].*", 7}}, " 0 3 4"},
	    {{true, .regex = {"^(a|\\$>)$", 9}}, " 0 1 3 4"},
	    {{true, .regex = {"^a$", 3}}, " 0 3 4"},
	};
	struct fixture *f = *state;
	char why[PATTERN_WHY_SIZE];
	struct probe l;
	size_t i;

	fixture_put_type(f, "x-1", "a");
	fixture_put_link(f, "x-1", "0@x-1");
	fixture_describe(f, "x-1", "{}");
	fixture_put_type(f, "none", "a");
	fixture_put_type(f, "$own-1", "a");
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		l = (struct probe){.who = identity_server(),
		    .walk = {.n = 7, .max_hidden = 10}};
		assert_true(
		    filter_expression_parse(&cases[i].x, &l.filter, why));
		run_probe(f, &l);
		filter_fini(&l.filter);
		assert_string_equal(l.text, cases[i].shown);
	}
}

static void
a_page_looks_at_so_many_and_no_more(void **state)
{
	struct fixture *f = *state;
	struct probe l;

	fixture_fill(f, "s", 50, 10);
	fixture_put_type(f, "s", "wanted");
	want(&l, "wante*", "");
	run_probe(f, &l);
	assert_string_equal(l.text, "");
	assert_int_equal(l.walk.next, 11);
	l.walk.max_hidden = 50;
	run_probe(f, &l);
	assert_string_equal(l.text, " 50");
	assert_int_equal(l.walk.next, 51);
}

/* Also where positions have gone, and behind the last event. */
static void
it_begins_at_a_time(void **state)
{
	struct fixture *f = *state;
	struct scavenge s = {.go_on = NULL};
	struct probe l;
	int i;

	for (i = 0; i < 9; i++) {
		f->now = (100 + i) * SECOND;
		fixture_put_type(f, i > 2 && i < 6 ? "gone" : "s", "a");
	}
	fixture_delete(f, "gone", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	for (i = 0; i < 12; i++) {
		want(&l, "a", "");
		l.filter.since = (99 + i) * SECOND;
		run_probe(f, &l);
		assert_string_equal(l.text, i < 2    ? " 0 1 2 6 7 8"
					    : i < 3  ? " 1 2 6 7 8"
					    : i < 4  ? " 2 6 7 8"
					    : i < 8  ? " 6 7 8"
					    : i < 9  ? " 7 8"
					    : i < 10 ? " 8"
						     : "");
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_index_tells_the_same_as_a_look_at_all),
	    FIXTURE_TEST(an_expression_leaves_out_what_it_says),
	    FIXTURE_TEST(a_page_looks_at_so_many_and_no_more),
	    FIXTURE_TEST(it_begins_at_a_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
