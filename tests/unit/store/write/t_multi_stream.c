/* Requests that append to several streams, whole or not at all. */
#include "config.h"

#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/identity.h"
#include "store/write/refusal.h"
#include "tests/unit/fixtures/store.h"

#define MAX_ITEMS  4
#define MAX_EVENTS 4 /* of an item */

/* What a request says of a stream; without ids it is a condition. */
struct item {
	const char *stream;
	int64_t expected;
	const char *ids;
};

struct request {
	struct append a[MAX_ITEMS];
	struct new_event events[MAX_ITEMS][MAX_EVENTS];
	size_t n;
};

static void
make_item(
    struct request *r, const struct item *item, const struct identity *who)
{
	struct append *a = &r->a[r->n];
	struct event ev = {.type = slice_str("test"),
	    .data = slice_str("{}"),
	    .flags = EVENT_DATA_IS_JSON};

	*a = (struct append){.stream = slice_str(item->stream),
	    .expected = item->expected,
	    .events = r->events[r->n],
	    .n = strlen(item->ids),
	    .who = who};
	a->kind = a->n > 0 ? APPEND_EVENTS : APPEND_CONDITION;
	for (size_t i = 0; i < a->n; i++) {
		ev.id = fixture_id(item->ids[i]);
		assert_int_equal(new_event_init(&a->events[i], &ev), ERR_OK);
	}
	if (r->n > 0)
		r->a[r->n - 1].next = a;
	r->n++;
}

/* Execute a request of these items; each outcome is in r->a. */
static enum err
post_as(struct fixture *f, struct request *r, const struct item *items,
    const struct identity *who)
{
	size_t i, k;

	r->n = 0;
	for (; items->stream != NULL; items++)
		make_item(r, items, who);
	fixture_write(f, r->a);
	assert_int_equal(f->failure, ERR_OK);
	for (i = 0; i < r->n; i++)
		for (k = 0; k < r->a[i].n; k++)
			new_event_fini(&r->events[i][k]);
	return change_outcome(&(struct change){.appends = r->a});
}

static enum err
post(struct fixture *f, struct request *r, const struct item *items)
{
	return post_as(f, r, items, identity_server());
}

#define ITEMS(...) ((const struct item[]){__VA_ARGS__, {NULL, 0, NULL}})

static void
every_stream_gets_its_events_in_one_range_of_positions(void **state)
{
	struct fixture *f = *state;
	uint64_t end = fixture_end(f);
	struct request r;

	assert_int_equal(
	    post(f, &r,
		ITEMS({"one-a", EXPECT_NO_STREAM, "ab"},
		    {"one-b", EXPECT_ANY, "a"}, {"one-c", EXPECT_ANY, "xyz"})),
	    ERR_OK);
	assert_string_equal(fixture_ids(f, "one-a"), "ab");
	assert_string_equal(fixture_ids(f, "one-b"), "a");
	assert_string_equal(fixture_ids(f, "one-c"), "xyz");
	assert_int_equal(r.a[0].position, end + 1);
	assert_int_equal(r.a[1].position, end + 2);
	assert_int_equal(r.a[2].position, end + 5);
	assert_int_equal(r.a[2].current, 2);
	assert_int_equal(fixture_end(f), end + 6);
}

static void
one_condition_that_fails_keeps_everything_back(void **state)
{
	struct fixture *f = *state;
	struct request r;
	uint64_t end;

	fixture_post(f, "con-a", EXPECT_ANY, "abc");
	end = fixture_end(f);
	assert_int_equal(
	    post(f, &r,
		ITEMS({"con-b", EXPECT_ANY, "a"}, {"con-a", 1, ""},
		    {"con-c", EXPECT_STREAM, ""}, {"con-d", 7, "d"})),
	    ERR_WRONG_VERSION);
	assert_int_equal(r.a[0].outcome, ERR_OK);
	assert_int_equal(r.a[1].outcome, ERR_WRONG_VERSION);
	assert_int_equal(r.a[1].current, 2);
	assert_int_equal(r.a[2].outcome, ERR_WRONG_VERSION);
	assert_int_equal(r.a[3].outcome, ERR_WRONG_VERSION);
	assert_int_equal(r.a[3].current, -1);
	assert_int_equal(fixture_end(f), end);
	assert_int_equal(
	    post(f, &r, ITEMS({"con-b", EXPECT_ANY, "a"}, {"con-a", 2, ""})),
	    ERR_OK);
	assert_int_equal(fixture_end(f), end + 1);
}

static void
a_retry_succeeds_though_its_conditions_hold_no_longer(void **state)
{
	struct fixture *f = *state;
	const struct item *items = ITEMS({"rep-a", EXPECT_NO_STREAM, "ab"},
	    {"rep-b", EXPECT_ANY, "c"}, {"rep-c", EXPECT_NO_STREAM, ""});
	struct request first, second;
	uint64_t end;

	assert_int_equal(post(f, &first, items), ERR_OK);
	assert_false(first.a[0].was_there);
	fixture_post(f, "rep-a", EXPECT_ANY, "x");
	fixture_post(f, "rep-c", EXPECT_ANY, "x");
	end = fixture_end(f);
	assert_int_equal(post(f, &second, items), ERR_OK);
	assert_int_equal(fixture_end(f), end);
	for (size_t i = 0; i < 2; i++) {
		assert_true(second.a[i].was_there);
		assert_true(second.a[i].has_position);
		assert_int_equal(second.a[i].position, first.a[i].position);
		assert_int_equal(second.a[i].first, first.a[i].first);
	}
}

static void
a_request_of_which_a_part_is_there_is_refused(void **state)
{
	struct fixture *f = *state;
	struct request r;
	uint64_t end;

	fixture_post(f, "part-a", EXPECT_ANY, "xab");
	end = fixture_end(f);
	assert_int_equal(post(f, &r,
			     ITEMS({"part-a", EXPECT_ANY, "ab"},
				 {"part-b", EXPECT_ANY, "c"})),
	    ERR_WRONG_VERSION);
	assert_int_equal(r.a[0].outcome, ERR_WRONG_VERSION);
	assert_int_equal(r.a[0].known, 1);
	assert_int_equal(r.a[0].first, 1);
	assert_int_equal(r.a[1].outcome, ERR_OK);
	assert_int_equal(fixture_end(f), end);
}

static void
a_stream_that_is_gone_is_one_that_fails(void **state)
{
	struct fixture *f = *state;
	struct request r;

	fixture_post(f, "gone", EXPECT_ANY, "a");
	fixture_delete(f, "gone", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(
	    post(f, &r,
		ITEMS({"there", EXPECT_ANY, "a"}, {"gone", EXPECT_ANY, "b"})),
	    ERR_DELETED);
	assert_string_equal(fixture_ids(f, "there"), "");
}

static void
a_right_that_is_missing_is_all_that_is_reported(void **state)
{
	struct fixture *f = *state;
	struct identity *ann = fixture_identity("ann", NULL);
	struct request r;

	fixture_post(f, "closed", EXPECT_ANY, "a");
	fixture_describe(f, "closed", "{\"$acl\":{\"$w\":\"bob\"}}");
	fixture_describe(f, "secret", "{\"$acl\":{\"$r\":\"bob\"}}");
	assert_int_equal(
	    post_as(f, &r, ITEMS({"open", 5, "a"}, {"closed", EXPECT_ANY, "b"}),
		ann),
	    ERR_DENIED);
	assert_int_equal(
	    post_as(f, &r, ITEMS({"open", EXPECT_ANY, "a"}, {"secret", 4, ""}),
		ann),
	    ERR_DENIED);
	assert_string_equal(fixture_ids(f, "open"), "");
	assert_string_equal(fixture_ids(f, "closed"), "a");
	assert_int_equal(
	    post_as(f, &r, ITEMS({"open", EXPECT_ANY, "a"}, {"closed", 0, ""}),
		ann),
	    ERR_OK);
	identity_free(&ann);
}

static void
a_condition_on_an_index_is_on_its_newest_entry(void **state)
{
	struct fixture *f = *state;
	struct request r;

	fixture_post(f, "kind-a", EXPECT_ANY, "ab");
	fixture_post(f, "kind-b", EXPECT_ANY, "c");
	assert_int_equal(
	    post(
		f, &r, ITEMS({"$ce-kind", 1, ""}, {"kind-c", EXPECT_ANY, "d"})),
	    ERR_WRONG_VERSION);
	assert_int_equal(r.a[0].current, 2);
	assert_int_equal(
	    post(f, &r,
		ITEMS({"$ce-kind", 2, ""}, {"kind-c", EXPECT_ANY, "d"},
		    {"$ce-other", EXPECT_NO_STREAM, ""})),
	    ERR_OK);
	assert_int_equal(
	    post(f, &r,
		ITEMS({"$ce-kind", 3, ""}, {"kind-c", EXPECT_ANY, "e"},
		    {"$ce-kind", EXPECT_ANY, "x"})),
	    ERR_DENIED);
}

/* It would tell how many events there are. */
static void
a_condition_on_an_index_is_for_who_may_read_its_category(void **state)
{
	const struct item *items =
	    ITEMS({"$ce-shut", 7, ""}, {"open", EXPECT_ANY, "z"});
	const struct event settings = {.type = slice_str("any"),
	    .id = fixture_id('s'),
	    .data =
		slice_str("{\"$categoryAcl\":{\"shut\":{\"$r\":\"bob\"}}}")};
	struct fixture *f = *state;
	struct identity *ann = fixture_identity("ann", NULL);
	struct request r;

	assert_int_equal(post_as(f, &r, items, ann), ERR_WRONG_VERSION);
	assert_int_equal(
	    fixture_put(f, "$settings", &settings).outcome, ERR_OK);
	assert_int_equal(post_as(f, &r, items, ann), ERR_DENIED);
	identity_free(&ann);
}

static void
a_condition_on_an_index_that_is_not_complete_is_no_refusal(void **state)
{
	struct fixture *f = *state;
	struct request r;

	f->without_indexes = true;
	assert_int_equal(
	    post(f, &r, ITEMS({"$ce-kind", 7, ""}, {"kind-d", 5, "e"})),
	    ERR_BEHIND);
	f->without_indexes = false;
}

/* The metadata that recreates the stream is not the request's own. */
static void
a_deleted_stream_can_be_recreated_with_its_metadata(void **state)
{
	struct fixture *f = *state;
	const struct item *items =
	    ITEMS({"anew", EXPECT_NO_STREAM, "bc"}, {"$$anew", 0, "m"});
	struct request r;
	uint64_t end;

	fixture_post(f, "anew", EXPECT_ANY, "a");
	fixture_delete(f, "anew", APPEND_SOFT_DELETE, EXPECT_ANY);
	assert_int_equal(post(f, &r, items), ERR_OK);
	assert_string_equal(fixture_ids(f, "anew"), "abc");
	assert_int_equal(r.a[1].first, 1);
	end = fixture_end(f);
	assert_int_equal(post(f, &r, items), ERR_OK);
	assert_true(r.a[0].was_there);
	assert_int_equal(fixture_end(f), end);
}

static void
a_request_names_a_stream_once(void **state)
{
	struct append list[] = {{.stream = slice_str("a")},
	    {.stream = slice_str("$user-Ann")}, {.stream = slice_str("A")},
	    {.stream = slice_str("$user-ann")}, {.stream = slice_str("a")}};

	(void)state;
	list[0].next = &list[1];
	list[1].next = &list[2];
	assert_false(refusal_is_certain(list));
	list[2].next = &list[3];
	assert_true(refusal_is_certain(list));
	list[0].next = &list[2];
	list[2].next = &list[4];
	assert_true(refusal_is_certain(list));
}

/* The events of the first stream are a, b, c; those of the second x, y, z. */
static void
assert_order(struct fixture *f, bool with_meta, const uint32_t ranks[6],
    const char *expected)
{
	const uint64_t end = fixture_end(f);
	char *meta = xasprintf("$$order-%d", (int)end), order[7] = "";
	char *other = xasprintf("other-%d", (int)end);
	const struct item *items = ITEMS({meta + 2, EXPECT_ANY, "abc"},
	    {with_meta ? meta : other, EXPECT_ANY, "xyz"});
	struct request r = {.n = 0};

	make_item(&r, &items[0], identity_server());
	make_item(&r, &items[1], identity_server());
	for (size_t i = 0; i < 6; i++)
		r.events[i / 3][i % 3].rank = ranks[i];
	assert_int_equal(fixture_write(f, r.a), ERR_OK);
	for (size_t i = 0; i < 6; i++) {
		struct new_event *ne = &r.events[i / 3][i % 3];
		uint64_t at = event_position(ne->record) - end;

		assert_in_range(at, 0, 5);
		order[at] = "abcxyz"[i];
		new_event_fini(ne);
	}
	assert_string_equal(order, expected);
	free(meta);
	free(other);
}

static void
events_follow_their_ranks(void **state)
{
	assert_order(*state, false, (uint32_t[]){2, 3, 6, 1, 4, 5}, "xabyzc");
	assert_order(*state, true, (uint32_t[]){1, 3, 5, 2, 4, 6}, "axbycz");
}

static void
without_ranks_metastreams_come_first(void **state)
{
	assert_order(*state, false, (uint32_t[6]){0}, "abcxyz");
	assert_order(*state, true, (uint32_t[6]){0}, "xyzabc");
}

static void
no_ranks_reorder_a_stream(void **state)
{
	assert_order(
	    *state, false, (uint32_t[]){UINT32_MAX, 0, 1, 7, 9, 2}, "xyzabc");
	assert_order(*state, false, (uint32_t[]){5, 1, 9, 6, 6, 0}, "abxyzc");
}

static void
all_that_was_written_adds_up(void **state)
{
	assert_int_equal(fixture_faults(*state), 0);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		every_stream_gets_its_events_in_one_range_of_positions),
	    cmocka_unit_test(one_condition_that_fails_keeps_everything_back),
	    cmocka_unit_test(
		a_retry_succeeds_though_its_conditions_hold_no_longer),
	    cmocka_unit_test(a_request_of_which_a_part_is_there_is_refused),
	    cmocka_unit_test(a_stream_that_is_gone_is_one_that_fails),
	    cmocka_unit_test(a_right_that_is_missing_is_all_that_is_reported),
	    cmocka_unit_test(a_condition_on_an_index_is_on_its_newest_entry),
	    cmocka_unit_test(
		a_condition_on_an_index_is_for_who_may_read_its_category),
	    cmocka_unit_test(
		a_condition_on_an_index_that_is_not_complete_is_no_refusal),
	    cmocka_unit_test(
		a_deleted_stream_can_be_recreated_with_its_metadata),
	    cmocka_unit_test(a_request_names_a_stream_once),
	    cmocka_unit_test(events_follow_their_ranks),
	    cmocka_unit_test(without_ranks_metastreams_come_first),
	    cmocka_unit_test(no_ranks_reorder_a_stream),
	    cmocka_unit_test(all_that_was_written_adds_up),
	};

	return cmocka_run_group_tests(
	    tests, fixture_env_setup, fixture_env_teardown);
}
