/* Indexes follow the rules that are set, and keep their numbers. */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "store/bdb/tables/indexes.h"
#include "store/index/settings.h"
#include "store/maintenance/scavenge.h"
#include "store/maintenance/upgrade.h"
#include "tests/unit/fixtures/store.h"

#define LAST_DASH  "last\\n-"
#define FIRST_DASH "first\\r\\n-"

static void
set_query(struct fixture *f, enum index_kind kind, const char *escaped)
{
	char name[INDEX_SETTINGS_NAME_SIZE], data[200];
	struct event ev = {.type = slice_str(INDEX_SETTINGS_TYPE)};

	snprintf(data, sizeof(data), "{\"query\":\"%s\"}", escaped);
	ev.data = slice_str(data);
	guid_random(&ev.id);
	index_settings_stream(name, kind);
	assert_int_equal(fixture_put(f, name, &ev).outcome, ERR_OK);
}

/* "<number>:<data> ...", as gRPC shows it; "behind" or "none" if not. */
static void
expect(struct fixture *f, const char *index, const char *text)
{
	struct source s = {.name = slice_str(index), .follows_any_link = true};
	struct source_walk walk = {.n = 100, .max_hidden = SOURCE_MAX_HIDDEN};
	struct page *pg = page_new();
	const struct event *ev;
	struct buf b = {0};
	size_t i;
	enum err e = fixture_walk(f, &s, &walk, pg);

	if (e != ERR_OK)
		buf_add_str(&b, e == ERR_BEHIND      ? "behind"
				: e == ERR_NO_STREAM ? "none"
						     : err_text(e));
	for (i = 0; i < page_count(pg); i++) {
		ev = &page_entry(pg, i)->event;
		buf_printf(&b, "%s%d:%.*s", i > 0 ? " " : "", (int)ev->number,
		    (int)ev->data.n, ev->data.p);
	}
	buf_add_char(&b, '\0');
	assert_string_equal(b.p, text);
	buf_fini(&b);
	page_free(&pg);
}

static void
put_correlated(struct fixture *f, const char *metadata)
{
	struct event ev = {
	    .type = slice_str("t"), .metadata = slice_str(metadata)};

	guid_random(&ev.id);
	assert_int_equal(fixture_put(f, "s", &ev).outcome, ERR_OK);
}

static void
a_query_says_where_a_category_ends(void **state)
{
	static const struct {
		const char *query, *stream, *category;
	} cases[] = {
	    {"first\r\n-", "a-b-c", "a"},
	    {" LAST \r\n-\n", "a-b-c", "a-b"},
	    {"first\n_", "a-b_c_d", "a-b"},
	    {".", "a.b.c", "a.b"},
	    {"last\n\xc2\xa7", "x\xc2\xa7y\xc2\xa7z", "x\xc2\xa7y"},
	    {"first\n_", "_a_b", ""},
	    {"last\n-", "plain", ""},
	};
	struct index_rule rule = {.kind = INDEX_CATEGORY};
	const char *why;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_true(
		    index_rule_parse(&rule, slice_str(cases[i].query), &why));
		assert_int_equal(rule.id == 0, i == 0);
		assert_true(slice_is(
		    index_rule_category(&rule, slice_str(cases[i].stream)),
		    cases[i].category));
	}
}

static void
other_queries_are_refused(void **state)
{
	static const struct {
		enum index_kind kind;
		const char *query;
	} cases[] = {
	    {INDEX_CATEGORY, ""},
	    {INDEX_CATEGORY, "last"},
	    {INDEX_CATEGORY, "middle\n-"},
	    {INDEX_CATEGORY, "last\n--"},
	    {INDEX_CATEGORY, "last\n-\n_"},
	    {INDEX_CATEGORY, "last\n\xff"},
	    {INDEX_CORRELATION, "{}"},
	    {INDEX_CORRELATION, "{\"correlationIdProperty\":1}"},
	    {INDEX_CORRELATION, "{\"correlationIdProperty\":\"\"}"},
	    {INDEX_TYPE, "-"},
	};
	struct index_rule rule;
	const char *why;
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		rule.kind = cases[i].kind;
		assert_false(
		    index_rule_parse(&rule, slice_str(cases[i].query), &why));
		assert_int_equal(rule.id, 0);
	}
}

static void
only_the_indexes_of_a_new_rule_are_behind(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "a-b-1", "t");
	set_query(f, INDEX_CATEGORY, LAST_DASH);
	fixture_put_type(f, "a-b-2", "t");
	expect(f, "$ce-a-b", "behind");
	expect(f, "$category-a", "0:a-b-1 1:a-b-2");
	assert_int_equal(fixture_faults(f), 0);
	fixture_upgrade(f);
	fixture_delete(f, "a-b-1", APPEND_SOFT_DELETE, EXPECT_ANY);
	expect(f, "$ce-a-b", "0:0@a-b-1 1:0@a-b-2 2:0@$$a-b-1");
	expect(f, "$ce-a", "none");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_rule_that_is_set_again_has_its_old_numbers(void **state)
{
	struct fixture *f = *state;

	set_query(f, INDEX_CATEGORY, LAST_DASH);
	fixture_upgrade(f);
	fixture_put_type(f, "a-b-1", "t");
	fixture_put_type(f, "a-b-1", "t");
	fixture_describe(f, "a-b-1", "{\"$maxCount\":1}");
	assert_int_equal(
	    scavenge_run(f->env, &(struct scavenge){.go_on = NULL}), ERR_OK);
	set_query(f, INDEX_CATEGORY, FIRST_DASH);
	fixture_put_type(f, "a-b-2", "t");
	expect(f, "$ce-a", "0:0@a-b-1 1:1@a-b-1 2:0@a-b-2");
	assert_int_equal(fixture_faults(f), 0);
	set_query(f, INDEX_CATEGORY, LAST_DASH);
	fixture_upgrade(f);
	expect(f, "$ce-a-b", "0:0@a-b-1 1:1@a-b-1 2:0@a-b-2");
	assert_int_equal(fixture_faults(f), 0);
}

static bool
stop_when_behind(void *arg, const struct upgrade *so_far)
{
	(void)arg;
	return so_far->position == so_far->end;
}

/* Verifying compares entries with events, as far as each rule is filled. */
static void
a_rebuild_goes_on_where_it_was_stopped(void **state)
{
	struct fixture *f = *state;
	struct upgrade u = {.proceed = stop_when_behind};
	unsigned int stops = 0;

	assert_int_equal(fixture_fill(f, "a-b-1", 1200, 1).outcome, ERR_OK);
	set_query(f, INDEX_CATEGORY, LAST_DASH);
	while (upgrade_run(f->env, &u) == ERR_UNAVAILABLE) {
		expect(f, "$ce-a-b", "behind");
		if (++stops == 2)
			set_query(f, INDEX_CATEGORY_STREAMS, LAST_DASH);
		fixture_put_type(f, "a-c-1", "t");
		assert_int_equal(fixture_faults(f), 0);
	}
	assert_int_equal(stops, 4);
	expect(f, "$ce-a-c", "0:0@a-c-1 1:1@a-c-1 2:2@a-c-1 3:3@a-c-1");
	expect(f, "$category-a-b", "0:a-b-1");
	assert_int_equal(fixture_faults(f), 0);
}

static enum err
write_wrong_entry(struct txn *tx, void *arg)
{
	struct index_name name = {INDEX_CATEGORY, slice_str("a-b"), 0};
	struct index_block b = {.number = 0};
	struct index_rule rule;
	struct index_key key;
	enum err e = index_settings_rule(tx, INDEX_CATEGORY, &rule);

	(void)arg;
	name.rule = rule.id;
	index_key_make(&key, &name);
	index_block_add(&b, &(struct index_entry){0, 1, 5});
	return e == ERR_OK ? tbl_indexes_put(tx, &key, &b) : e;
}

static void
verifying_looks_at_the_rules_that_are_set(void **state)
{
	struct fixture *f = *state;

	fixture_put_type(f, "a-b-1", "t");
	set_query(f, INDEX_CATEGORY, LAST_DASH);
	fixture_upgrade(f);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, write_wrong_entry, NULL), ERR_OK);
	assert_int_equal(fixture_faults(f), 1);
}

static void
a_correlation_id_may_be_a_number_or_another_member(void **state)
{
	struct fixture *f = *state;

	put_correlated(f, "{\"$correlationId\":7,\"trace\":8}");
	put_correlated(f, "{\"$correlationId\":\"7\",\"tr\\u0061ce\":\"8\"}");
	put_correlated(f, "{\"$correlationId\":7.50}");
	put_correlated(f, "{\"$correlationId\":true}");
	put_correlated(f, "{\"$correlationId\":null}");
	expect(f, "$bc-7", "0:0@s 1:1@s");
	expect(f, "$bc-7.5", "0:2@s");
	expect(f, "$bc-True", "0:3@s");
	expect(f, "$bc-null", "none");
	set_query(f, INDEX_CORRELATION,
	    "{\\\"correlationIdProperty\\\":\\\"trace\\\"}");
	fixture_upgrade(f);
	expect(f, "$bc-8", "0:0@s 1:1@s");
	expect(f, "$bc-7", "none");
	assert_int_equal(fixture_faults(f), 0);
}

static void
what_an_earlier_version_left_out_takes_no_number(void **state)
{
	struct fixture *f = *state;

	f->without_indexes = true;
	fixture_put_type(f, "a-1", "t");
	fixture_put_type(f, "a-2", "t");
	fixture_delete(f, "a-1", APPEND_SOFT_DELETE, EXPECT_ANY);
	fixture_delete(f, "a-2", APPEND_HARD_DELETE, EXPECT_ANY);
	put_correlated(f, "{\"$correlationId\":7}");
	f->without_indexes = false;
	fixture_put_type(f, "a-3", "t");
	fixture_delete(f, "a-3", APPEND_SOFT_DELETE, EXPECT_ANY);
	put_correlated(f, "{\"$correlationId\":7}");
	fixture_upgrade(f);
	expect(f, "$ce-a", "0:0@a-1 1:0@a-2 2:0@a-3 3:0@$$a-3");
	expect(f, "$streams", "0:0@a-1 1:0@a-2 2:0@s 3:0@a-3 4:0@$$a-3");
	expect(f, "$bc-7", "0:1@s");
	assert_int_equal(fixture_faults(f), 0);
}

static enum err
ask_for_version(struct fixture *f, int64_t expected)
{
	struct append a = {.kind = APPEND_CONDITION,
	    .stream = slice_str("$ce-a"),
	    .expected = expected};

	return fixture_write(f, &a);
}

/* A live feed over HTTP does not show them, so its reader cannot know more. */
static void
a_condition_holds_if_only_deletions_have_come(void **state)
{
	struct fixture *f = *state;
	char stream[20];
	int i;

	fixture_put_type(f, "a-x", "t");
	fixture_put_type(f, "a-x", "t");
	for (i = 0; i < INDEX_BLOCK; i++) {
		snprintf(stream, sizeof(stream), "a-%d", i);
		fixture_delete(f, stream, APPEND_HARD_DELETE, EXPECT_ANY);
	}
	assert_int_equal(ask_for_version(f, 0), ERR_WRONG_VERSION);
	assert_int_equal(ask_for_version(f, 1), ERR_OK);
	assert_int_equal(ask_for_version(f, INDEX_BLOCK + 1), ERR_OK);
	assert_int_equal(
	    ask_for_version(f, INDEX_BLOCK + 2), ERR_WRONG_VERSION);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_query_says_where_a_category_ends),
	    cmocka_unit_test(other_queries_are_refused),
	    FIXTURE_TEST(only_the_indexes_of_a_new_rule_are_behind),
	    FIXTURE_TEST(a_rule_that_is_set_again_has_its_old_numbers),
	    FIXTURE_TEST(a_rebuild_goes_on_where_it_was_stopped),
	    FIXTURE_TEST(verifying_looks_at_the_rules_that_are_set),
	    FIXTURE_TEST(a_correlation_id_may_be_a_number_or_another_member),
	    FIXTURE_TEST(what_an_earlier_version_left_out_takes_no_number),
	    FIXTURE_TEST(a_condition_holds_if_only_deletions_have_come),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
