#include "config.h"

#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "store/read/page_token.h"
#include "store/read/stream_list.h"
#include "tests/unit/fixtures/store.h"

#define TEXT 2000

struct probe {
	struct stream_list listing;
	char text[TEXT]; /* the names, with a blank before each */
	char next[STREAM_MAX_META_NAME + 1];
	char place[PAGE_TOKEN_MAX_TEXT + 1];
};

static enum err
read_listing(struct txn *tx, void *arg)
{
	struct probe *l = arg;
	struct page *pg = page_new();
	enum err e = stream_list_read(tx, &l->listing, pg);
	struct slice name;
	size_t i, n = 0;

	l->text[0] = '\0';
	for (i = 0; i < page_count(pg); i++) {
		name = page_entry(pg, i)->stream;
		n += (size_t)snprintf(
		    l->text + n, TEXT - n, " %.*s", (int)name.n, name.p);
	}
	assert_true(n < TEXT);
	snprintf(l->next, sizeof(l->next), "%.*s", (int)l->listing.next.n,
	    l->listing.next.p);
	snprintf(l->place, sizeof(l->place), "%.*s",
	    (int)l->listing.next_token.n, l->listing.next_token.p);
	page_free(&pg);
	return e;
}

/* next NULL: this is all. */
static void
expect(struct fixture *f, struct stream_list asked, const char *text,
    const char *next)
{
	struct probe l = {.listing = asked};

	assert_int_equal(fixture_run(f, TXN_READ, read_listing, &l), ERR_OK);
	assert_string_equal(l.text, text);
	assert_string_equal(l.next, next == NULL ? "" : next);
}

static struct stream_list
ask(const char *prefix, const char *after, size_t n)
{
	return (struct stream_list){
	    .prefix = slice_str(prefix), .after = slice_str(after), .n = n};
}

static void
it_begins_and_ends_where_it_is_told_to(void **state)
{
	static const char *const names[] = {"a", "ab", "abc", "b", "ba"};
	struct fixture *f = *state;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(names); i++) {
		fixture_post(f, names[i], EXPECT_ANY, "a");
		fixture_describe(f, names[i], "{}");
	}
	expect(f, ask("", "", 9), " a ab abc b ba", NULL);
	expect(f, ask("", "", 5), " a ab abc b ba", NULL);
	expect(f, ask("", "", 2), " a ab", "ab");
	expect(f, ask("", "ab", 2), " abc b", "b");
	expect(f, ask("ab", "", 9), " ab abc", NULL);
	expect(f, ask("ab", "a", 9), " ab abc", NULL);
	expect(f, ask("ab", "ab", 9), " abc", NULL);
	expect(f, ask("ab", "b", 9), "", NULL);
	expect(f, ask("c", "", 9), "", NULL);
	expect(f, ask("$$b", "", 9), " $$b $$ba", NULL);
	expect(f, ask("$", "", 9), "", NULL);
}

/*
 * Of many that are left out, one call does not scan all; and the page token
 * does not reveal their names.
 */
static void
it_leads_on_past_what_is_left_out(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.listing = ask("s", "", 9)};
	char name[32];
	int i;

	for (i = 0; i <= STREAM_LIST_MAX_SCANNED + 100; i++) {
		snprintf(name, sizeof(name), "s%05d", i);
		fixture_post(f, name, EXPECT_ANY, "a");
		if (i > 0 && i <= STREAM_LIST_MAX_SCANNED + 99)
			fixture_delete(f, name, APPEND_SOFT_DELETE, EXPECT_ANY);
	}
	assert_int_equal(fixture_run(f, TXN_READ, read_listing, &l), ERR_OK);
	assert_string_equal(l.text, " s00000");
	assert_string_equal(l.next, "s00000");
	assert_true(l.listing.has_more);
	l.listing = ask("s", l.next, 9);
	l.listing.token = slice_str(l.place);
	assert_int_equal(fixture_run(f, TXN_READ, read_listing, &l), ERR_OK);
	assert_string_equal(l.text + 1, name);
	assert_false(l.listing.has_more);
}

static void
a_token_is_one_that_was_printed(void **state)
{
	struct fixture *f = *state;
	struct probe l = {.listing = ask("s", "", 9)};
	static const char *const places[] = {
	    "x", "00", "0123456789abcdef0123456789abcdef0123"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(places); i++) {
		l.listing.token = slice_str(places[i]);
		assert_int_equal(
		    fixture_run(f, TXN_READ, read_listing, &l), ERR_INVALID);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(it_begins_and_ends_where_it_is_told_to),
	    FIXTURE_TEST(it_leads_on_past_what_is_left_out),
	    FIXTURE_TEST(a_token_is_one_that_was_printed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
