#include "config.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/indexes.h"
#include "store/index/indexing.h"
#include "store/maintenance/scavenge.h"
#include "store/maintenance/upgrade.h"
#include "store/read/source.h"
#include "tests/unit/fixtures/store.h"

#define TEXT 4000

/* One event, with an id of its own. */
static void
put(struct fixture *f, const char *stream, struct event ev)
{
	guid_random(&ev.id);
	if (ev.type.n == 0)
		ev.type = slice_str("t");
	if (ev.data.n == 0)
		ev.data = slice_str("x");
	assert_int_equal(fixture_put(f, stream, &ev).outcome, ERR_OK);
}

/* What a reader is shown: "<number>:<data of the link> ...". */
struct probe {
	const char *index;
	struct source_walk walk;
	char text[TEXT];
	struct page *page;
};

static void
print(struct probe *l)
{
	const struct event *ev;
	size_t i, n = 0;

	l->text[0] = '\0';
	for (i = 0; i < page_count(l->page) && n < TEXT; i++) {
		ev = &page_entry(l->page, i)->event;
		n += (size_t)snprintf(l->text + n, TEXT - n, "%s%d:%.*s",
		    i > 0 ? " " : "", (int)ev->number, (int)ev->data.n,
		    ev->data.p);
	}
	assert_true(n < TEXT);
}

static enum err
run_probe(struct fixture *f, struct probe *l)
{
	struct source s = {.name = slice_str(l->index), .follows_links = true};
	enum err e;

	l->page = page_new();
	if ((e = fixture_walk(f, &s, &l->walk, l->page)) == ERR_OK)
		print(l);
	assert_true(e != ERR_OK || !s.is_own);
	page_free(&l->page);
	return e;
}

static void
expect(struct fixture *f, const char *index, const char *text)
{
	struct probe l = {.index = index,
	    .walk = {.n = 1000, .max_hidden = SOURCE_MAX_HIDDEN}};
	enum err e = run_probe(f, &l);

	assert_int_equal(e, text == NULL ? ERR_NO_STREAM : ERR_OK);
	if (text != NULL)
		assert_string_equal(l.text, text);
}

static void
an_event_stands_in_its_indexes_at_once(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "order-1", "placed");
	fixture_put_type(f, "order-2-b", "placed");
	fixture_put_type(f, "order-1", "paid");
	fixture_put_type(f, "plain", "paid");
	fixture_put_type(f, "-x", "paid");
	expect(f, "$ce-order", "0:0@order-1 1:0@order-2-b 2:1@order-1");
	expect(f, "$et-placed", "0:0@order-1 1:0@order-2-b");
	expect(f, "$et-paid", "0:1@order-1 1:0@plain 2:0@-x");
	expect(f, "$category-order", "0:order-1 1:order-2-b");
	expect(f, "$streams", "0:0@order-1 1:0@order-2-b 2:0@plain 3:0@-x");
	expect(f, "$ce-plain", NULL);
	assert_int_equal(fixture_faults(f), 0);
}

static void
what_belongs_to_the_server_is_not_shown(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "$own-1", "t");
	fixture_describe(f, "order-1", "{}");
	put(f, "order-1",
	    (struct event){
		.type = slice_str("$>"), .data = slice_str("0@nowhere")});
	fixture_put_type(f, "order-1", "t");
	fixture_delete(f, "order-1", APPEND_HARD_DELETE, EXPECT_ANY);
	fixture_put_type(f, "order-2", "t");
	expect(f, "$et-t", "1:0@order-2");
	expect(f, "$et-$metadata", NULL);
	expect(f, "$ce-order", "2:0@order-2"); /* behind the deletion */
	assert_int_equal(fixture_faults(f), 0);
}

static void
correlation_is_what_the_metadata_says(void **state)
{
	struct fixture *f = *state;
	static const char *const metadata[] = {
	    "{\"a\":1,\"$correlationId\":\"c\\u0031\"}",
	    "{\"$correlationId\":7}", "$correlationId", "{\"x\":\"c1\"}",
	    "{\"$correlationId\":\"c1\"}"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(metadata); i++)
		put(f, "s", (struct event){.metadata = slice_str(metadata[i])});
	expect(f, "$bc-c1", "0:0@s 1:4@s");
	assert_int_equal(fixture_faults(f), 0);
}

/* As long as an event may have them, and of any bytes. */
static void
any_type_is_taken(void **state)
{
	struct fixture *f = *state;
	char type[EVENT_MAX_TYPE], name[EVENT_MAX_TYPE];
	size_t n;

	for (n = 30; n <= sizeof(type); n = n < 34 ? n + 1 : 2 * n + 932) {
		memset(type, 'a', n);
		put(f, "s", (struct event){.type = slice(type, n)});
		type[n - 1] = '\0';
		put(f, "s", (struct event){.type = slice(type, n)});
	}
	snprintf(name, sizeof(name), "$et-%.*s", 33,
	    "aaaaaaaaaaaaaaaaaaaaaaaa"
	    "aaaaaaaaaaaaaaaa");
	expect(f, name, "0:6@s");
	assert_int_equal(fixture_faults(f), 0);
}

static void
fill(struct fixture *f, unsigned int n)
{
	char stream[32];
	unsigned int i;

	for (i = 0; i < n; i++) {
		snprintf(stream, sizeof(stream), "c-%u", i % 7);
		fixture_put_type(f, stream, i % 3 == 0 ? "a" : "b");
	}
}

/* Read it in pages, and see that none is left out or comes twice. */
static void
expect_pages(struct fixture *f, const char *index, int64_t n)
{
	struct probe l = {.index = index};
	int64_t at, last = n - 1;

	for (at = 0; at < n; at = l.walk.next) {
		l.walk = (struct source_walk){.from = at, .n = 13};
		assert_int_equal(run_probe(f, &l), ERR_OK);
		assert_true(l.walk.is_whole);
		assert_int_equal(l.walk.next, at + 13 < n ? at + 13 : n);
		assert_int_equal(strtol(l.text, NULL, 10), at);
	}
	for (at = last; at >= 0; at = l.walk.next) {
		l.walk =
		    (struct source_walk){.from = at, .n = 13, .is_back = true};
		assert_int_equal(run_probe(f, &l), ERR_OK);
		assert_int_equal(l.walk.next, at >= 13 ? at - 13 : -1);
		assert_int_equal(strtol(l.text, NULL, 10), l.walk.next + 1);
	}
}

static void
a_long_index_is_read_in_pages(void **state)
{
	struct fixture *f = *state;

	fill(f, 400);
	expect_pages(f, "$ce-c", 400);
	expect_pages(f, "$et-a", 134);
	assert_int_equal(fixture_faults(f), 0);
}

/* As after a restart, or when other indexes were written to since. */
static void
an_index_that_is_not_remembered_goes_on(void **state)
{
	struct fixture *f = *state;
	struct indexing *own;
	unsigned int i;

	for (i = 0; i < 2 * INDEX_BLOCK + 2; i++) {
		own = atomic_exchange(&f->indexing, NULL);
		indexing_free(&own);
		fixture_put_type(f, "c-1", "a");
	}
	expect_pages(f, "$ce-c", 2 * INDEX_BLOCK + 2);
	assert_int_equal(fixture_faults(f), 0);
}

/* Entries keep their numbers, and pages are full. */
static void
what_has_gone_is_left_out(void **state)
{
	struct fixture *f = *state;
	struct scavenge s = {.go_on = NULL};
	struct probe l = {
	    .index = "$ce-c", .walk = {.n = 3, .max_hidden = 1000}};

	fill(f, 300);
	fixture_describe(f, "c-1", "{\"$maxCount\":1}");
	fixture_delete(f, "c-2", APPEND_SOFT_DELETE, EXPECT_ANY);
	fixture_delete(f, "c-3", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(run_probe(f, &l), ERR_OK);
	assert_string_equal(l.text, "0:0@c-0 4:0@c-4 5:0@c-5");
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	l.walk.from = 0;
	assert_int_equal(run_probe(f, &l), ERR_OK);
	assert_string_equal(l.text, "0:0@c-0 4:0@c-4 5:0@c-5");
	assert_false(l.walk.is_whole);
	expect(f, "$category-c", "0:c-0 1:c-1 4:c-4 5:c-5 6:c-6");
	fixture_put_type(f, "c-2", "new");
	expect(f, "$et-new", "0:43@c-2");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_page_passes_over_so_many_and_no_more(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.index = "$ce-c", .walk = {.n = 1, .max_hidden = 9}};

	fill(f, 7);
	assert_int_equal(fixture_fill(f, "c-1", 50, 10).outcome, ERR_OK);
	fixture_delete(f, "c-1", APPEND_SOFT_DELETE, EXPECT_ANY);
	l.walk.from = 10;
	assert_int_equal(run_probe(f, &l), ERR_OK);
	assert_string_equal(l.text, "");
	assert_int_equal(l.walk.next, 20);
}

static void
what_the_reader_may_not_read_is_left_out(void **state)
{
	struct fixture *f = *state;

	fill(f, 14);
	fixture_describe(f, "c-0", "{\"$acl\":{\"$r\":\"ann\"}}");
	expect(f, "$et-a", "1:0@c-3 2:0@c-6 3:1@c-2 4:1@c-5");
	fixture_describe(f, "$et-a", "{\"$acl\":{\"$r\":\"ann\"}}");
	assert_int_equal(
	    run_probe(f, &(struct probe){.index = "$et-a", .walk = {.n = 1}}),
	    ERR_DENIED);
	fixture_describe(f, "$et-b", "{\"$maxCount\":2}");
	expect(f, "$et-b", "7:1@c-4 8:1@c-6");
}

static void
nobody_writes_to_one(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(
	    fixture_post(f, "$ce-c", EXPECT_ANY, "a").outcome, ERR_DENIED);
	fill(f, 1);
	assert_int_equal(
	    fixture_post(f, "$ce-c", EXPECT_ANY, "a").outcome, ERR_DENIED);
	assert_int_equal(
	    fixture_delete(f, "$ce-c", APPEND_SOFT_DELETE, EXPECT_ANY).outcome,
	    ERR_DENIED);
	expect(f, "$ce-c", "0:0@c-0");
}

/* In a cluster of mixed versions one may become master, and append. */
static void
after_an_older_version_it_is_behind_until_it_has_caught_up(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.index = "$ce-c", .walk = {.n = 1}};

	fill(f, 100);
	f->without_indexes = true;
	fill(f, 70);
	assert_int_equal(run_probe(f, &l), ERR_BEHIND);
	f->without_indexes = false;
	fill(f, 30);
	assert_int_equal(run_probe(f, &l), ERR_BEHIND);
	assert_int_equal(fixture_faults(f), 0);
	fixture_upgrade(f);
	expect_pages(f, "$ce-c", 200);
	fill(f, 30);
	expect_pages(f, "$ce-c", 230);
	assert_int_equal(fixture_faults(f), 0);
}

static void
an_older_store_gets_all_of_them(void **state)
{
	struct fixture *f = *state;
	char *before;
	struct probe l = {.index = "$ce-c", .walk = {.n = 300}};

	f->without_indexes = true;
	fill(f, 600);
	assert_int_equal(run_probe(f, &l), ERR_BEHIND);
	fixture_upgrade(f);
	assert_int_equal(run_probe(f, &l), ERR_OK);
	before = xstrdup(l.text);
	assert_int_equal(fixture_faults(f), 0);
	f->without_indexes = false;
	fill(f, 100);
	l.walk = (struct source_walk){.n = 300};
	assert_int_equal(run_probe(f, &l), ERR_OK);
	assert_string_equal(l.text, before);
	expect_pages(f, "$ce-c", 700);
	assert_int_equal(fixture_faults(f), 0);
	free(before);
}

/* What a transaction that fails had in hand is forgotten. */
static void
a_call_that_fails_leaves_indexes_right(void **state)
{
	struct fixture *f = *state;
	struct append a;
	unsigned int nth;

	log_init("test", LOG_LEVEL_ERROR + 1);
	for (nth = 1; nth < 60; nth++) {
		env_set_fault(f->env, nth, ENOSPC);
		a = fixture_fill(f, nth % 2 == 0 ? "c-1" : "d-1", 3, 10);
		env_set_fault(f->env, 0, 0);
		assert_true(a.outcome == ERR_OK || a.outcome == ERR_DISK_FULL);
	}
	assert_int_equal(fixture_faults(f), 0);
	fill(f, 5);
	assert_int_equal(fixture_faults(f), 0);
}

static enum err
write_entry(struct txn *tx, void *arg)
{
	const struct index_entry *entry = arg;
	struct index_name name = {INDEX_CATEGORY, slice_str("c"), 0};
	struct index_block b = {.number = 0};
	struct index_key key;

	index_key_make(&key, &name);
	index_block_add(&b, entry);
	return tbl_indexes_put(tx, &key, &b);
}

static void
verifying_finds_what_is_wrong(void **state)
{
	struct fixture *f = *state;
	struct index_entry wrong = {1, 1, 0}, right = {0, 1, 0};

	fixture_put_type(f, "c-1", "a");
	fixture_put_type(f, "other", "a");
	assert_int_equal(fixture_faults(f), 0);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, write_entry, &wrong), ERR_OK);
	assert_int_equal(fixture_faults(f), 1);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, write_entry, &right), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_event_stands_in_its_indexes_at_once),
	    FIXTURE_TEST(what_belongs_to_the_server_is_not_shown),
	    FIXTURE_TEST(correlation_is_what_the_metadata_says),
	    FIXTURE_TEST(any_type_is_taken),
	    FIXTURE_TEST(a_long_index_is_read_in_pages),
	    FIXTURE_TEST(an_index_that_is_not_remembered_goes_on),
	    FIXTURE_TEST(what_has_gone_is_left_out),
	    FIXTURE_TEST(a_page_passes_over_so_many_and_no_more),
	    FIXTURE_TEST(what_the_reader_may_not_read_is_left_out),
	    FIXTURE_TEST(nobody_writes_to_one),
	    FIXTURE_TEST(
		after_an_older_version_it_is_behind_until_it_has_caught_up),
	    FIXTURE_TEST(an_older_store_gets_all_of_them),
	    FIXTURE_TEST(a_call_that_fails_leaves_indexes_right),
	    FIXTURE_TEST(verifying_finds_what_is_wrong),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
