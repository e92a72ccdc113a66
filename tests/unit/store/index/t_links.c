/* Links that stand in the index of their stream's category. */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "lib/identity.h"
#include "store/events/filter.h"
#include "store/maintenance/scavenge.h"
#include "store/maintenance/upgrade.h"
#include "store/read/source.h"
#include "tests/unit/fixtures/store.h"

#define TEXT 1000

/* "<number>:<number>@<stream>/<the link's stream> ...", as a reader sees it. */
struct probe {
	const char *index;
	const struct identity *who;
	const struct filter *filter;
	char text[TEXT];
};

static void
print(struct probe *l, struct page *pg)
{
	const struct entry *e;
	size_t i, n = 0;

	l->text[0] = '\0';
	for (i = 0; i < page_count(pg) && n < TEXT; i++) {
		e = page_entry(pg, i);
		n += (size_t)snprintf(l->text + n, TEXT - n,
		    "%s%d:%d@%.*s/%.*s", i > 0 ? " " : "", (int)e->event.number,
		    (int)e->target.number, (int)e->target_stream.n,
		    e->target_stream.p, (int)e->via_stream.n, e->via_stream.p);
	}
	assert_true(n < TEXT);
}

/* NULL: there is no such index. */
static void
expect_probe(struct fixture *f, struct probe *l, const char *text)
{
	struct source s = {.name = slice_str(l->index),
	    .who = l->who,
	    .filter = l->filter,
	    .follows_links = true};
	struct source_walk w = {.n = 100, .max_hidden = 100};
	struct page *pg = page_new();
	enum err e = fixture_walk(f, &s, &w, pg);

	assert_int_equal(e, text == NULL ? ERR_NO_STREAM : ERR_OK);
	print(l, pg);
	if (text != NULL)
		assert_string_equal(l->text, text);
	page_free(&pg);
}

static void
expect(struct fixture *f, const char *index, const char *text)
{
	expect_probe(
	    f, &(struct probe){.index = index, .who = identity_server()}, text);
}

static void
a_link_counts_for_the_category_of_its_stream(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "all", "added");
	fixture_put_link(f, "item-7", "0@all");
	fixture_put_type(f, "item-8", "made");
	fixture_put_link(f, "plain", "0@all");
	expect(f, "$ce-item", "0:0@all/item-7 1:0@item-8/");
	expect(f, "$et-added", "0:0@all/");
	expect(f, "$et-$>", NULL);
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_link_that_leads_nowhere_has_no_entry(void **state)
{
	struct fixture *f = *state;

	fixture_put_link(f, "item-1", "0@all");
	fixture_put_link(f, "item-1", "none");
	fixture_put_type(f, "all", "added");
	fixture_put_link(f, "item-1", "1@all");
	expect(f, "$ce-item", NULL);
	fixture_delete(f, "all", APPEND_SOFT_DELETE, EXPECT_ANY);
	fixture_put_link(f, "item-1", "0@all");
	expect(f, "$ce-item", NULL);
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_link_to_an_event_of_the_same_append_counts(void **state)
{
	struct fixture *f = *state;
	struct event events[2] = {
	    {.type = slice_str("made"), .data = slice_str("x")},
	    {.type = slice_str("$>"), .data = slice_str("0@item-1")}};
	struct new_event ne[2];
	struct append a = {.kind = APPEND_EVENTS,
	    .stream = slice_str("item-1"),
	    .expected = EXPECT_ANY,
	    .who = identity_server(),
	    .events = ne,
	    .n = 2};
	size_t i;

	for (i = 0; i < 2; i++) {
		guid_random(&events[i].id);
		assert_int_equal(new_event_init(&ne[i], &events[i]), ERR_OK);
	}
	assert_int_equal(fixture_write(f, &a), ERR_OK);
	for (i = 0; i < 2; i++)
		new_event_fini(&ne[i]);
	expect(f, "$ce-item", "0:0@item-1/ 1:0@item-1/item-1");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_link_is_followed_once(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "all", "added");
	fixture_put_link(f, "first", "0@all");
	fixture_put_link(f, "item-1", "0@first");
	expect(f, "$ce-item", "0:0@first/item-1");
}

static void
it_goes_with_its_target_and_with_itself(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "a", "t");
	fixture_put_type(f, "b", "t");
	fixture_put_link(f, "item-1", "0@a");
	fixture_put_link(f, "item-1", "0@b");
	fixture_put_link(f, "item-2", "0@b");
	fixture_delete(f, "a", APPEND_HARD_DELETE, EXPECT_ANY);
	expect(f, "$ce-item", "1:0@b/item-1 2:0@b/item-2");
	fixture_delete(f, "item-1", APPEND_SOFT_DELETE, EXPECT_ANY);
	expect(f, "$ce-item", "2:0@b/item-2");
	assert_int_equal(scavenge_run(f->env, &(struct scavenge){0}), ERR_OK);
	expect(f, "$ce-item", "2:0@b/item-2");
	assert_int_equal(fixture_faults(f), 0);
}

static void
who_reads_it_needs_both_rights(void **state)
{
	struct fixture *f = *state;
	struct probe anybody = {.index = "$ce-item"};

	fixture_put_type(f, "open", "t");
	fixture_put_type(f, "closed", "t");
	fixture_put_link(f, "item-open", "0@open");
	fixture_put_link(f, "item-open", "0@closed");
	fixture_put_link(f, "item-closed", "0@open");
	fixture_describe(f, "closed", "{\"$acl\":{\"$r\":\"x\"}}");
	fixture_describe(f, "item-closed", "{\"$acl\":{\"$r\":\"x\"}}");
	expect_probe(f, &anybody, "0:0@open/item-open");
	expect(f, "$ce-item",
	    "0:0@open/item-open 1:0@closed/item-open 2:0@open/item-closed");
}

static void
a_filter_looks_at_what_it_leads_to(void **state)
{
	struct fixture *f = *state;
	struct filter types = {0}, streams = {0};
	struct probe l = {.index = "$ce-item", .who = identity_server()};

	fixture_put_type(f, "all", "added");
	fixture_put_type(f, "item-1", "made");
	fixture_put_link(f, "item-1", "0@all");
	filter_list_set(&types.types, slice_str("added"));
	filter_list_set(&streams.streams, slice_str("item-*"));
	l.filter = &types;
	expect_probe(f, &l, "1:0@all/item-1");
	l.filter = &streams;
	expect_probe(f, &l, "0:0@item-1/");
}

/* Entries that a store has keep their numbers. */
static void
links_of_older_versions_stay_out(void **state)
{
	struct fixture *f = *state;

	f->without_indexes = true;
	fixture_put_type(f, "all", "added");
	fixture_put_link(f, "item-1", "0@all");
	fixture_put_type(f, "item-1", "made");
	f->without_indexes = false;
	fixture_put_link(f, "item-2", "0@all"); /* with the indexes behind */
	fixture_upgrade(f);
	fixture_put_link(f, "item-3", "0@all");
	expect(f, "$ce-item", "0:1@item-1/ 1:0@all/item-2 2:0@all/item-3");
	assert_int_equal(fixture_faults(f), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_link_counts_for_the_category_of_its_stream),
	    FIXTURE_TEST(a_link_that_leads_nowhere_has_no_entry),
	    FIXTURE_TEST(a_link_to_an_event_of_the_same_append_counts),
	    FIXTURE_TEST(a_link_is_followed_once),
	    FIXTURE_TEST(it_goes_with_its_target_and_with_itself),
	    FIXTURE_TEST(who_reads_it_needs_both_rights),
	    FIXTURE_TEST(a_filter_looks_at_what_it_leads_to),
	    FIXTURE_TEST(links_of_older_versions_stay_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
