#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/access/access.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/streams.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

/* Who asks, in this order in what a case expects. */
enum { ANYBODY, ANN, STAFF, ADMIN, SERVER, WHO };

static struct identity *who[WHO];

static int
setup_group(void **state)
{
	(void)state;
	who[ANN] = fixture_identity("ann", "guests");
	who[STAFF] = fixture_identity("bob", "staff");
	who[ADMIN] = fixture_identity("root", "$Admins");
	who[SERVER] = identity_keep(identity_server());
	return 0;
}

static int
teardown_group(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < WHO; i++)
		identity_free(&who[i]);
	return 0;
}

/* One question, and a line of 'y' and 'n' that answers it. */
struct question {
	const char *stream;
	const char *acl;
	enum access_right right;
	char answer[WHO + 1];
};

static enum err
ask(struct txn *tx, void *arg)
{
	struct question *q = arg;
	struct access_subject s = {slice_str(q->stream), slice_str(q->acl)};
	size_t i;
	enum err e;

	for (i = 0; i < WHO; i++) {
		e = access_check(tx, &s, who[i], q->right);
		if (e != ERR_OK && e != ERR_DENIED)
			return e;
		q->answer[i] = e == ERR_OK ? 'y' : 'n';
	}
	return ERR_OK;
}

static const char *
answer(struct fixture *f, struct question *q)
{
	assert_int_equal(fixture_run(f, TXN_READ, ask, q), ERR_OK);
	return q->answer;
}

static void
each_right_is_decided_by_its_own_list(void **state)
{
	static const struct {
		const char *stream, *acl;
		const char *read, *write, *delete;
	} cases[] = {
	    {"s", "", "yyyyy", "yyyyy", "yyyyy"},
	    {"s", "{}", "yyyyy", "yyyyy", "yyyyy"},
	    {"$s", "", "nnnyy", "nnnyy", "nnnyy"},
	    {"s", "{\"$r\":\"ANN\"}", "nynyy", "yyyyy", "yyyyy"},
	    {"s", "{\"$w\":[\"x\",\"Staff\"]}", "yyyyy", "nnyyy", "yyyyy"},
	    {"s", "{\"$d\":\"\"}", "yyyyy", "yyyyy", "nnnyy"},
	    {"s", "{\"$d\":[]}", "yyyyy", "yyyyy", "nnnyy"},
	    {"s", "{\"$r\":\"$ALL\"}", "nnnyy", "yyyyy", "yyyyy"},
	    {"s", "{\"$r\":[\"x\",\"$all\"]}", "yyyyy", "yyyyy", "yyyyy"},
	    {"$s", "{\"$r\":\"$all\"}", "yyyyy", "nnnyy", "nnnyy"},
	    {"$s", "{\"$r\":\"st\\u0061ff\"}", "nnyyy", "nnnyy", "nnnyy"},
	    {"s", "{\"$r\":[\"\\u0041nN\",\"s\"]}", "nynyy", "yyyyy", "yyyyy"},
	    {"s", "{\"$r\":\"\\u0024all\"}", "yyyyy", "yyyyy", "yyyyy"},
	    {"s", "{\"$r\":\"\\u0024ALL\"}", "nnnyy", "yyyyy", "yyyyy"},
	    {"s", "{\"$mr\":\"\",\"$mw\":\"\"}", "yyyyy", "yyyyy", "yyyyy"},
	    /* Metastreams: the base stream's $acl. */
	    {"$$s", "", "yyyyy", "yyyyy", "nnnnn"},
	    {"$$$s", "", "nnnyy", "nnnyy", "nnnnn"},
	    {"$$s", "{\"$r\":\"\",\"$w\":\"\"}", "yyyyy", "yyyyy", "nnnnn"},
	    {"$$s", "{\"$mr\":\"staff\"}", "nnyyy", "yyyyy", "nnnnn"},
	    {"$$s", "{\"$mw\":\"ann\",\"$d\":\"$all\"}", "yyyyy", "nynyy",
		"nnnnn"},
	    {"$$$$s", "", "nnnyy", "nnnyy", "nnnnn"},
	    /* Everything together. */
	    {"$all", "", "nnnyy", "nnnnn", "nnnnn"},
	    {"$all", "{\"$r\":\"$all\",\"$w\":\"$all\",\"$d\":\"$all\"}",
		"yyyyy", "nnnnn", "nnnnn"},
	    {"$$$all", "{\"$mw\":\"staff\"}", "nnnyy", "nnyyy", "nnnnn"},
	    /* Accounts. */
	    {"$user-ann", "", "nnnyy", "nnnyy", "nnnyy"},
	    {"$user-ann", "{\"$r\":\"ann\"}", "nynyy", "nnnyy", "nnnyy"},
	    {"$$$user-ann", "", "nnnyy", "nnnyy", "nnnnn"},
	};
	struct question q;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		q = (struct question){
		    cases[i].stream, cases[i].acl, ACCESS_READ, ""};
		assert_string_equal(answer(*state, &q), cases[i].read);
		q.right = ACCESS_WRITE;
		assert_string_equal(answer(*state, &q), cases[i].write);
		q.right = ACCESS_DELETE;
		assert_string_equal(answer(*state, &q), cases[i].delete);
	}
}

/* $settings. */

static void
set_defaults(struct fixture *f, const char *document)
{
	struct event ev = {
	    .type = slice_str("any"), .data = slice_str(document)};

	guid_random(&ev.id);
	assert_int_equal(fixture_put(f, "$settings", &ev).outcome, ERR_OK);
}

static void
expect_reading(struct fixture *f, const char *stream, const char *expected)
{
	struct question q = {stream, "", ACCESS_READ, ""};

	assert_string_equal(answer(f, &q), expected);
}

static void
the_newest_settings_are_the_defaults(void **state)
{
	static const struct {
		const char *document;
		const char *user, *system, *meta; /* reading of */
	} cases[] = {
	    {"{\"$userStreamAcl\":{\"$r\":\"staff\"}}", "nnyyy", "nnnyy",
		"yyyyy"},
	    {"{\"$systemStreamAcl\":{\"$r\":[\"ann\",\"staff\"]}}", "yyyyy",
		"nyyyy", "yyyyy"},
	    {"{\"$userStreamAcl\":{\"$r\":\"\",\"$mr\":\"ann\"},"
	     "\"$systemStreamAcl\":{\"$r\":\"$all\"},\"more\":1}",
		"nnnyy", "yyyyy", "nynyy"},
	    {"{\"$userStreamAcl\":{}}", "yyyyy", "nnnyy", "yyyyy"},
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		set_defaults(*state, cases[i].document);
		expect_reading(*state, "s", cases[i].user);
		expect_reading(*state, "$s", cases[i].system);
		expect_reading(*state, "$$s", cases[i].meta);
	}
}

static void
a_category_comes_before_all_streams(void **state)
{
	set_defaults(*state, "{\"$categoryAcl\":{\"order\":{\"$r\":\"staff\"},"
			     "\"\\u0061b\":{\"$r\":[]}},"
			     "\"$userStreamAcl\":{\"$r\":\"ann\"}}");
	expect_reading(*state, "order-1-2", "nnyyy");
	expect_reading(*state, "$$order-1", "yyyyy");
	expect_reading(*state, "ab-1", "nnnyy");
	expect_reading(*state, "order", "nynyy");
	expect_reading(*state, "orders-1", "nynyy");
	expect_reading(*state, "$user-ann", "nnnyy");
	expect_reading(*state, "$order-1", "nnnyy");
}

static void
a_category_may_leave_a_right_to_all_streams(void **state)
{
	struct question q = {"order-1", "", ACCESS_WRITE, ""};

	set_defaults(*state,
	    "{\"$userStreamAcl\":{\"$r\":\"ann\",\"$w\":\"ann\"},"
	    "\"$categoryAcl\":{\"order\":{\"$w\":\"staff\"}}}");
	expect_reading(*state, "order-1", "nynyy");
	assert_string_equal(answer(*state, &q), "nnyyy");
	q.acl = "{\"$w\":\"$all\"}";
	assert_string_equal(answer(*state, &q), "yyyyy");
}

/* Its streams, and its indexes by both of their names. */
static void
a_category_is_closed_as_an_index_too(void **state)
{
	static const char *const names[] = {
	    "order-1", "$ce-order", "$category-order"};
	struct question q = {"$ce-order", "{\"$r\":\"ann\"}", ACCESS_READ, ""};
	size_t i;

	set_defaults(*state, "{\"$categoryAcl\":{\"order\":{\"$r\":\"staff\"}},"
			     "\"$systemStreamAcl\":{\"$r\":[]}}");
	for (i = 0; i < ARRAY_SIZE(names); i++)
		expect_reading(*state, names[i], "nnyyy");
	expect_reading(*state, "$ce-orders", "yyyyy");
	expect_reading(*state, "$et-order", "yyyyy");
	expect_reading(*state, "$$$ce-order", "yyyyy");
	assert_string_equal(answer(*state, &q), "nynyy");
	q.right = ACCESS_WRITE;
	assert_string_equal(answer(*state, &q), "nnnnn");
}

static void
whoever_has_signed_in_is_of_a_role(void **state)
{
	struct question q = {"s", "{\"$r\":\"$accounts\"}", ACCESS_READ, ""};

	assert_string_equal(answer(*state, &q), "nyyyy");
}

static void
no_default_opens_all_events_or_what_the_server_trusts(void **state)
{
	static const char *const trusted[] = {"$user-ann", "$projection-a",
	    "$projected-6f1c/a", "$projections-a-emittedstreams"};
	struct question q;
	size_t i;

	set_defaults(*state,
	    "{\"$systemStreamAcl\":{\"$r\":\"staff\",\"$w\":\"staff\","
	    "\"$d\":\"$all\",\"$mr\":\"staff\",\"$mw\":\"staff\"}}");
	expect_reading(*state, "$users", "nnyyy");
	expect_reading(*state, "$projections-a-result", "nnyyy");
	for (i = 0; i < ARRAY_SIZE(trusted); i++) {
		q = (struct question){trusted[i], "", ACCESS_READ, ""};
		for (; q.right <= ACCESS_DELETE; q.right++)
			assert_string_equal(answer(*state, &q), "nnnyy");
	}
	q = (struct question){"$$$user-ann", "", ACCESS_READ, ""};
	for (; q.right <= ACCESS_WRITE; q.right++)
		assert_string_equal(answer(*state, &q), "nnnyy");
	expect_reading(*state, "$all", "nnnyy");
	q = (struct question){"$$$all", "", ACCESS_READ, ""};
	for (; q.right <= ACCESS_WRITE; q.right++)
		assert_string_equal(answer(*state, &q), "nnnyy");
}

static enum err
ask_list_alone(struct txn *tx, void *arg)
{
	struct question *q = arg;
	struct access_subject s = {slice_str(q->stream), slice_str(q->acl)};
	size_t i;

	for (i = 0; i < WHO; i++)
		q->answer[i] =
		    access_check_alone(tx, &s, who[i]) == ERR_OK ? 'y' : 'n';
	return ERR_OK;
}

static void
a_list_by_itself_opens_only_what_the_server_does_not_trust(void **state)
{
	static const struct {
		const char *stream, *answer;
	} cases[] = {{"s", "nnyyy"}, {"$s", "nnyyy"}, {"$user-ann", "nnnyy"},
	    {"$projection-a", "nnnyy"}};
	struct question q = {.acl = "{\"$r\":\"staff\"}"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		q.stream = cases[i].stream;
		assert_int_equal(
		    fixture_run(*state, TXN_READ, ask_list_alone, &q), ERR_OK);
		assert_string_equal(q.answer, cases[i].answer);
	}
}

/* Put another text into the first event of $settings. */
static enum err
change_text(struct txn *tx, void *document)
{
	struct event ev = {.type = slice_str("t"), .data = slice_str(document)};
	struct stream_record r;
	struct new_event ne;
	uint64_t position;
	enum err e;

	if ((e = tbl_streams_get(tx, slice_str("$settings"), &r)) != ERR_OK ||
	    (e = tbl_events_position(tx, r.id, 0, &position)) != ERR_OK ||
	    (e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	new_event_place(&ne, position, clock_now_ticks());
	e = tbl_events_replace(
	    tx, &(struct block_record){r.id, 0, slice_str("$settings"),
		    slice(ne.record, ne.record_len)});
	new_event_fini(&ne);
	return e;
}

/* An older Rill took them, with 201, and somebody relied on that. */
static void
what_a_store_holds_and_cannot_be_used_opens_nothing(void **state)
{
	static char *const documents[] = {
	    "{\"$userStreamAcl\":{\"$r\":\"staff\"},\"$systemStreamAcl\":[]}",
	    "{\"$userStreamAcl\":{\"$r\":\"staff\",\"x\":\"y\"}}",
	    "{\"$userStreamAcl\":{\"$r\":[1]}}",
	    "{\"$userStreamAcl\":{\"$r\":\"staff\"}",
	    "{\"$categoryAcl\":{\"s\":{\"$r\":7}}}", "[]", ""};
	struct question q = {"s", "{\"$r\":\"ann\"}", ACCESS_READ, ""};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(documents); i++) {
		fixture_env_teardown(state);
		fixture_env_setup(state);
		set_defaults(*state, "{}");
		assert_int_equal(
		    fixture_run(*state, TXN_WRITE, change_text, documents[i]),
		    ERR_OK);
		expect_reading(*state, "s", "nnnyy");
		expect_reading(*state, "$s", "nnnyy");
		expect_reading(*state, "$$s", "nnnyy");
		expect_reading(*state, "$ce-s", "nnnyy");
		assert_string_equal(answer(*state, &q), "nynyy");
		set_defaults(*state, "{}");
		expect_reading(*state, "s", "yyyyy");
	}
}

/* An append of such a document is refused now. */
static void
what_a_store_holds_without_effect_goes_on_so(void **state)
{
	set_defaults(*state, "{}");
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, change_text,
		"{\"$CategoryAcl\":{\"s\":{\"$r\":[]}},\"$userStreamACL\":{},"
		"\"$categoryAcl\":{\"a-\":{\"$r\":[]},\"s\":{\"$r\":\"ann\"}}"
		"}"),
	    ERR_OK);
	expect_reading(*state, "a-1", "yyyyy");
	expect_reading(*state, "s-1", "nynyy");
}

static void
a_list_of_the_streams_own_comes_before_the_defaults(void **state)
{
	struct question q = {"s", "{\"$r\":\"ann\"}", ACCESS_READ, ""};

	set_defaults(
	    *state, "{\"$userStreamAcl\":{\"$r\":\"staff\",\"$w\":\"staff\"}}");
	assert_string_equal(answer(*state, &q), "nynyy");
	q.right = ACCESS_WRITE;
	assert_string_equal(answer(*state, &q), "nnyyy");
	q.right = ACCESS_DELETE;
	assert_string_equal(answer(*state, &q), "yyyyy");
}

#define FOR_STAFF "{\"$userStreamAcl\":{\"$r\":\"staff\"}}"

static void
settings_that_do_not_show_do_not_count(void **state)
{
	struct fixture *f = *state;

	set_defaults(f, FOR_STAFF);
	expect_reading(f, "s", "nnyyy");
	fixture_describe(f, "$settings", "{\"$tb\":1}");
	expect_reading(f, "s", "yyyyy");
	fixture_describe(f, "$settings", "{\"$tb\":0}");
	expect_reading(f, "s", "nnyyy");
	fixture_delete(f, "$settings", APPEND_SOFT_DELETE, EXPECT_ANY);
	expect_reading(f, "s", "yyyyy");
	set_defaults(f, FOR_STAFF);
	expect_reading(f, "s", "nnyyy");
	fixture_delete(f, "$settings", APPEND_HARD_DELETE, EXPECT_ANY);
	expect_reading(f, "s", "yyyyy");
}

static void
settings_may_grow_too_old(void **state)
{
	struct fixture *f = *state;

	f->now = clock_now_ticks() - 10 * CLOCK_TICKS_PER_S;
	set_defaults(f, FOR_STAFF);
	expect_reading(f, "s", "nnyyy");
	fixture_describe(f, "$settings", "{\"$maxAge\":5}");
	expect_reading(f, "s", "yyyyy");
	fixture_describe(f, "$settings", "{\"$maxAge\":1000000}");
	expect_reading(f, "s", "nnyyy");
}

/* Change the defaults, ask, and leave nothing behind. */
static enum err
change_ask_undo(struct txn *tx, void *arg)
{
	struct event ev = {.type = slice_str("t"),
	    .data = slice_str("{\"$userStreamAcl\":{\"$r\":\"ann\"}}")};
	struct rows rows = {.indexing = NULL};
	struct append_batch batch = {.rows = &rows};
	struct new_event ne;
	struct append a = {.stream = slice_str("$settings"),
	    .expected = EXPECT_ANY,
	    .events = &ne,
	    .n = 1,
	    .who = identity_server()};
	enum err e;

	guid_random(&ev.id);
	if ((e = new_event_init(&ne, &ev)) != ERR_OK)
		return e;
	if ((e = rows_begin(&rows, tx)) == ERR_OK &&
	    (e = append_apply(&a, &batch)) == ERR_OK &&
	    (e = ask(tx, arg)) == ERR_OK)
		e = ERR_TAKEN; /* which undoes it */
	new_event_fini(&ne);
	return e;
}

static void
what_is_undone_is_nobodys_default(void **state)
{
	struct fixture *f = *state;
	struct question q = {"s", "", ACCESS_READ, ""};

	assert_int_equal(
	    fixture_run(f, TXN_WRITE, change_ask_undo, &q), ERR_TAKEN);
	assert_string_equal(q.answer, "nynyy");
	expect_reading(f, "s", "yyyyy");
	/* Another event comes to stand where the undone one stood. */
	set_defaults(f, FOR_STAFF);
	expect_reading(f, "s", "nnyyy");
}

/* Appends are checked with what they are carried out on. */

static enum err
post_as(struct fixture *f, struct identity *asks, const char *stream, char id)
{
	struct event ev = {.id = fixture_id(id),
	    .type = slice_str("$metadata"),
	    .data = slice_str("{\"$acl\":{\"$mw\":\"staff\"}}"),
	    .flags = EVENT_DATA_IS_JSON};
	struct new_event ne;
	struct append a = {.stream = slice_str(stream),
	    .expected = EXPECT_ANY,
	    .events = &ne,
	    .n = 1,
	    .who = asks};

	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	fixture_write(f, &a);
	new_event_fini(&ne);
	return a.outcome;
}

static enum err
delete_as(struct fixture *f, struct identity *asks, const char *stream,
    enum append_kind kind)
{
	struct append a = {.kind = kind,
	    .stream = slice_str(stream),
	    .expected = 7, /* wrong: access comes first */
	    .who = asks};

	guid_random(&a.deletion);
	return fixture_write(f, &a);
}

static void
a_write_needs_the_right_to_write(void **state)
{
	struct fixture *f = *state;

	fixture_describe(f, "s", "{\"$acl\":{\"$w\":\"staff\"}}");
	assert_int_equal(post_as(f, NULL, "s", 'a'), ERR_DENIED);
	assert_int_equal(post_as(f, who[ANN], "s", 'a'), ERR_DENIED);
	assert_string_equal(fixture_ids(f, "s"), "");
	assert_int_equal(post_as(f, who[STAFF], "s", 'a'), ERR_OK);
	assert_int_equal(post_as(f, who[ADMIN], "s", 'b'), ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "ab");
	assert_int_equal(post_as(f, who[ANN], "$new", 'a'), ERR_DENIED);
	assert_int_equal(post_as(f, who[SERVER], "$new", 'a'), ERR_OK);
	assert_int_equal(post_as(f, who[SERVER], "$all", 'a'), ERR_DENIED);
	assert_int_equal(fixture_faults(f), 0);
}

static void
metadata_needs_the_right_that_held_before_it(void **state)
{
	struct fixture *f = *state;

	/* The document takes the right away from who writes it. */
	assert_int_equal(post_as(f, who[ANN], "$$s", 'a'), ERR_OK);
	assert_int_equal(post_as(f, who[ANN], "$$s", 'b'), ERR_DENIED);
	assert_int_equal(post_as(f, who[STAFF], "$$s", 'c'), ERR_OK);
}

static void
access_comes_before_everything_else(void **state)
{
	struct fixture *f = *state;

	fixture_describe(f, "s", "{\"$acl\":{\"$d\":\"staff\",\"$w\":\"\"}}");
	fixture_post(f, "s", EXPECT_ANY, "a");
	assert_int_equal(
	    delete_as(f, who[ANN], "s", APPEND_SOFT_DELETE), ERR_DENIED);
	assert_int_equal(delete_as(f, who[STAFF], "s", APPEND_SOFT_DELETE),
	    ERR_WRONG_VERSION);
	fixture_delete(f, "s", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(
	    delete_as(f, who[ANN], "s", APPEND_HARD_DELETE), ERR_DENIED);
	assert_int_equal(
	    delete_as(f, who[STAFF], "s", APPEND_HARD_DELETE), ERR_DELETED);
	/* A repeat is not told that it is one. */
	assert_int_equal(post_as(f, who[ANN], "s", 'a'), ERR_DENIED);
	assert_int_equal(
	    delete_as(f, who[SERVER], "$$s", APPEND_SOFT_DELETE), ERR_DENIED);
}

static void
what_was_carried_out_and_took_the_right_away_is_a_repeat(void **state)
{
	struct event ev = {.id = fixture_id('a'),
	    .type = slice_str("$metadata"),
	    .data = slice_str("{\"$acl\":{\"$mw\":\"ann\"}}"),
	    .flags = EVENT_DATA_IS_JSON};
	struct new_event ne;
	struct fixture *f = *state;
	struct append a = {.stream = slice_str("$$s"),
	    .expected = EXPECT_ANY,
	    .events = &ne,
	    .n = 1,
	    .who = who[STAFF]};

	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	assert_int_equal(fixture_write(f, &a), ERR_OK);
	assert_true(a.was_allowed);
	/* The same transaction again; the right is gone by now. */
	assert_int_equal(fixture_write(f, &a), ERR_OK);
	assert_false(a.was_there);
	/* But not another one. */
	ne.id = fixture_id('b');
	assert_int_equal(fixture_write(f, &a), ERR_DENIED);
	ne.id = fixture_id('a');
	a.was_allowed = false;
	assert_int_equal(fixture_write(f, &a), ERR_DENIED);
	new_event_fini(&ne);
}

static void
a_soft_deletion_gives_nobody_a_right(void **state)
{
	struct fixture *f = *state;

	fixture_post(f, "s", EXPECT_ANY, "a");
	fixture_describe(
	    f, "s", "{\"$acl\":{\"$w\":\"staff\",\"$mw\":\"staff\"}}");
	fixture_delete(f, "s", APPEND_SOFT_DELETE, EXPECT_ANY);
	assert_int_equal(post_as(f, who[ANN], "s", 'b'), ERR_DENIED);
	assert_int_equal(post_as(f, who[ANN], "$$s", 'b'), ERR_DENIED);
	assert_int_equal(post_as(f, who[STAFF], "s", 'b'), ERR_OK);
	assert_int_equal(post_as(f, who[ANN], "s", 'c'), ERR_DENIED);
	assert_int_equal(post_as(f, who[ANN], "$$s", 'c'), ERR_DENIED);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(each_right_is_decided_by_its_own_list),
	    FIXTURE_TEST(the_newest_settings_are_the_defaults),
	    FIXTURE_TEST(a_category_comes_before_all_streams),
	    FIXTURE_TEST(a_category_may_leave_a_right_to_all_streams),
	    FIXTURE_TEST(a_category_is_closed_as_an_index_too),
	    FIXTURE_TEST(whoever_has_signed_in_is_of_a_role),
	    FIXTURE_TEST(no_default_opens_all_events_or_what_the_server_trusts),
	    FIXTURE_TEST(
		a_list_by_itself_opens_only_what_the_server_does_not_trust),
	    FIXTURE_TEST(what_a_store_holds_and_cannot_be_used_opens_nothing),
	    FIXTURE_TEST(what_a_store_holds_without_effect_goes_on_so),
	    FIXTURE_TEST(a_list_of_the_streams_own_comes_before_the_defaults),
	    FIXTURE_TEST(settings_that_do_not_show_do_not_count),
	    FIXTURE_TEST(settings_may_grow_too_old),
	    FIXTURE_TEST(what_is_undone_is_nobodys_default),
	    FIXTURE_TEST(a_write_needs_the_right_to_write),
	    FIXTURE_TEST(metadata_needs_the_right_that_held_before_it),
	    FIXTURE_TEST(access_comes_before_everything_else),
	    FIXTURE_TEST(
		what_was_carried_out_and_took_the_right_away_is_a_repeat),
	    FIXTURE_TEST(a_soft_deletion_gives_nobody_a_right),
	};

	return cmocka_run_group_tests(tests, setup_group, teardown_group);
}
