#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/groups/export.h"
#include "store/groups/feed.h"
#include "store/groups/task.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

#define TEXT     400
#define BEGUN_MS INT64_C(1700000000000)

/* The time at which all that follows happens. */
static void
at(struct fixture *f, int64_t ms)
{
	f->now = (BEGUN_MS + ms) * (CLOCK_TICKS_PER_S / 1000);
}

static int
setup(void **state)
{
	int r = fixture_env_setup(state);

	if (r == 0)
		at(*state, 0);
	return r;
}

static void
copy_status(void *arg, const char *sentence)
{
	(void)arg;
	print_error("%s\n", sentence);
}

/* Whatever a test did, what is there fits together. */
static int
teardown(void **state)
{
	struct verify v = {.on_fault = copy_status, .is_alone = true};
	struct fixture *f = *state;
	enum err e = verify_env(f->env, &v);

	fixture_env_teardown(state);
	return e == ERR_OK && v.faults == 0 ? 0 : -1;
}

static struct task
ask(struct fixture *f, struct task t)
{
	if (t.stream.n == 0)
		t.stream = slice_str("s");
	if (t.name.n == 0)
		t.name = slice_str("g");
	if (t.who == NULL)
		t.who = identity_server();
	fixture_change(f, &(struct change){.tasks = &t});
	assert_int_equal(f->failure, ERR_OK);
	return t;
}

static enum err
make_on(struct fixture *f, const char *stream, const char *json)
{
	struct group_json text = {.json = slice_str(json)};
	struct task t = {.kind = TASK_CREATE, .stream = slice_str(stream)};

	assert_int_equal(group_settings_parse(&t.settings, &text), ERR_OK);
	return ask(f, t).outcome;
}

static void
make(struct fixture *f, const char *json)
{
	assert_int_equal(make_on(f, "s", json), ERR_OK);
}

/* The ids of the messages that somebody gets, in their order. */
static const char *
fetch_as(struct fixture *f, struct task t)
{
	t.kind = TASK_FETCH;
	t.page = page_new();
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	fixture_page_ids(f, t.page);
	page_free(&t.page);
	return f->ids;
}

static const char *
fetch(struct fixture *f, size_t n)
{
	return fetch_as(f, (struct task){.n = n});
}

static size_t
acknowledge_on(struct fixture *f, const char *stream, enum ack_action action,
    const char *ids)
{
	struct guid list[26];
	struct task t = {.kind = TASK_ACK,
	    .stream = slice_str(stream),
	    .action = action,
	    .ids = list,
	    .nids = strlen(ids),
	    .after_ms = 500};
	size_t i;

	for (i = 0; i < t.nids; i++)
		list[i] = fixture_id(ids[i]);
	t = ask(f, t);
	assert_int_equal(t.outcome, ERR_OK);
	return t.known;
}

static void
acknowledge(struct fixture *f, enum ack_action a, const char *ids)
{
	acknowledge_on(f, "s", a, ids);
}

static void
post(struct fixture *f, const char *stream, const char *ids)
{
	assert_int_equal(
	    fixture_post(f, stream, EXPECT_ANY, ids).outcome, ERR_OK);
}

/* How many messages are parked, of those that can be read. */
static int
parked(struct fixture *f, const char *stream)
{
	char *name = xasprintf("$persistentsubscription-%s::g-parked", stream);
	struct page *pg = page_new();
	enum err e = fixture_read(f, name, (struct stream_range){0, 99}, pg);
	int n = (int)page_count(pg);

	assert_true(e == ERR_OK || e == ERR_NO_STREAM);
	page_free(&pg);
	free(name);
	return n;
}

static void
each_message_goes_to_one_consumer(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "abcde");
	make(f, "");
	assert_string_equal(fetch(f, 2), "ab");
	assert_string_equal(fetch(f, 2), "cd");
	assert_string_equal(fetch(f, 9), "e");
	assert_string_equal(fetch(f, 9), "");
	post(f, "s", "f");
	assert_string_equal(fetch(f, 9), "f");
}

static void
what_was_acked_never_comes_again(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "abcd");
	make(f, "{\"messageTimeoutMilliseconds\": 1000}");
	fetch(f, 4);
	assert_int_equal(acknowledge_on(f, "s", ACK_DONE, "ac"), 2);
	assert_int_equal(acknowledge_on(f, "s", ACK_DONE, "a"), 0);
	at(f, 1000);
	assert_string_equal(fetch(f, 9), "bd");
}

static void
a_late_ack_counts(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "ab");
	make(f, "{\"messageTimeoutMilliseconds\": 1000}");
	fetch(f, 2);
	at(f, 1500);
	acknowledge(f, ACK_DONE, "a");
	assert_string_equal(fetch(f, 9), "b");
	acknowledge(f, ACK_DONE, "b");
	at(f, 3000);
	assert_string_equal(fetch(f, 9), "");
}

/* A power failure may undo a delivery, which does not wait for the disk. */
static void
an_ack_counts_though_the_hand_out_was_forgotten(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "abcdef");
	make(f, "");
	assert_int_equal(acknowledge_on(f, "s", ACK_DONE, "db"), 2);
	assert_string_equal(fetch(f, 9), "acef");
	assert_int_equal(acknowledge_on(f, "s", ACK_DONE, "d"), 0);
}

static void
an_id_ends_the_event_that_repeats_it_once_late_acks_are_over(void **state)
{
	struct fixture *f = *state;
	struct event ev = {.id = fixture_id('a'), .type = slice_str("test")};
	struct new_event again;
	struct append twin = {.stream = slice_str("s"),
	    .who = identity_server(),
	    .expected = 1,
	    .as_kurrentdb = true,
	    .events = &again,
	    .n = 1};

	post(f, "s", "ab");
	make(f, "");
	assert_string_equal(fetch(f, 1), "a");
	acknowledge(f, ACK_DONE, "a");
	assert_int_equal(new_event_init(&again, &ev), ERR_OK);
	assert_int_equal(fixture_write(f, &twin), ERR_OK);
	new_event_fini(&again);
	assert_string_equal(fetch(f, 9), "ba");
	acknowledge(f, ACK_DONE, "ba");
	at(f, 100000);
	assert_string_equal(fetch(f, 9), "a");
	acknowledge(f, ACK_DONE, "a");
	at(f, 200000);
	assert_string_equal(fetch(f, 9), "");
}

/* But processes and nodes whose clocks differ a little take nothing away. */
static void
a_clock_that_was_set_back_keeps_nothing_away(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "a");
	make(f, "{\"messageTimeoutMilliseconds\": 1000}");
	at(f, 3600000);
	fetch(f, 1);
	at(f, 3599900);
	assert_string_equal(fetch(f, 1), "");
	at(f, 0);
	assert_string_equal(fetch(f, 1), "a");
}

static void
delays_keep_their_length_when_the_clock_is_set_back(void **state)
{
	const int64_t year = INT64_C(365) * 24 * 3600 * 1000;
	struct fixture *f = *state;

	post(f, "s", "ab");
	make(f, "{\"retryDelayMilliseconds\": 20000}");
	at(f, year);
	fetch(f, 2);
	acknowledge(f, ACK_RETRY, "a");
	acknowledge(f, ACK_LATER, "b");
	at(f, 0);
	assert_string_equal(fetch(f, 2), "");
	at(f, 500);
	assert_string_equal(fetch(f, 2), "b");
	acknowledge(f, ACK_DONE, "b");
	at(f, 19999);
	assert_string_equal(fetch(f, 2), "");
	at(f, 20000);
	assert_string_equal(fetch(f, 2), "a");
}

static void
what_was_refused_comes_before_what_is_new_and_in_order(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "abcdef");
	make(f, "");
	fetch(f, 4);
	acknowledge(f, ACK_RETRY, "c");
	acknowledge(f, ACK_RETRY, "a");
	assert_string_equal(fetch(f, 3), "ace");
}

static void
what_is_put_off_comes_then_and_is_no_retry(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "a");
	make(f, "{\"maxRetryCount\": 0}");
	fetch(f, 1);
	acknowledge(f, ACK_LATER, "a");
	assert_string_equal(fetch(f, 1), "");
	at(f, 500);
	assert_string_equal(fetch(f, 1), "a");
	assert_int_equal(parked(f, "s"), 0);
}

static void
after_the_last_retry_it_is_parked(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "a");
	make(f, "{\"maxRetryCount\":1,\"messageTimeoutMilliseconds\":1000}");
	assert_string_equal(fetch(f, 1), "a");
	at(f, 1000);
	assert_string_equal(fetch(f, 1), "a");
	acknowledge(f, ACK_RETRY, "a");
	assert_string_equal(fetch(f, 1), "");
	assert_int_equal(parked(f, "s"), 1);
}

static void
parked_messages_can_be_replayed(void **state)
{
	struct fixture *f = *state;
	struct task t;

	post(f, "s", "abc");
	make(f, "{\"maxRetryCount\": 1}");
	fetch(f, 3);
	acknowledge(f, ACK_PARK, "c");
	acknowledge(f, ACK_PARK, "a");
	acknowledge(f, ACK_DONE, "b");
	t = ask(f, (struct task){.kind = TASK_REPLAY});
	assert_int_equal(t.outcome, ERR_OK);
	assert_false(t.has_more);
	assert_int_equal(parked(f, "s"), 0);
	assert_string_equal(fetch(f, 9), "ac");
	acknowledge(f, ACK_RETRY, "a");
	assert_string_equal(fetch(f, 9), "a");
	acknowledge(f, ACK_DONE, "ac");
	ask(f, (struct task){.kind = TASK_REPLAY});
	assert_string_equal(fetch(f, 9), "");
}

static void
many_parked_messages_are_replayed_in_parts(void **state)
{
	struct fixture *f = *state;
	struct task t = {.kind = TASK_REPLAY};
	size_t i, n = 0;

	assert_int_equal(fixture_fill(f, "s", 500, 10).outcome, ERR_OK);
	make(f, "{\"maxRetryCount\":0,\"messageTimeoutMilliseconds\":1000}");
	for (i = 0; i < 5; i++)
		fetch(f, 100);
	at(f, 1000);
	assert_string_equal(fetch(f, 100), "");
	for (i = 0; i == 0 || t.has_more; i++)
		t = ask(f, t);
	assert_true(i > 1);
	while ((i = strlen(fetch(f, 100))) > 0)
		n += i;
	assert_int_equal(n, 500);
}

static void
a_change_restarts_where_nobody_acked(void **state)
{
	struct fixture *f = *state;
	struct group_json text = {.json = slice("", 0)};
	struct task t = {.kind = TASK_CHANGE};

	post(f, "s", "abcd");
	make(f, "");
	fetch(f, 3);
	acknowledge(f, ACK_DONE, "b");
	group_settings_parse(&t.settings, &text);
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	assert_string_equal(fetch(f, 9), "acd");
}

static void
a_deleted_one_leaves_nothing(void **state)
{
	struct fixture *f = *state;
	struct task t = {.kind = TASK_DELETE};

	post(f, "s", "ab");
	make(f, "");
	assert_int_equal(make_on(f, "s", ""), ERR_TAKEN);
	fetch(f, 2);
	acknowledge(f, ACK_PARK, "a");
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	assert_int_equal(ask(f, t).outcome, ERR_NO_EVENT);
	assert_int_equal(parked(f, "s"), 0);
	make(f, "");
	assert_string_equal(fetch(f, 9), "ab");
}

static void
it_starts_where_it_is_told(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "abc");
	make(f, "{\"startFrom\": 1}");
	assert_string_equal(fetch(f, 9), "bc");
	post(f, "r", "a");
	assert_int_equal(make_on(f, "r", "{\"startFrom\": -1}"), ERR_OK);
	post(f, "r", "b");
	assert_string_equal(
	    fetch_as(f, (struct task){.stream = slice_str("r"), .n = 9}), "b");
}

static void
what_was_removed_beneath_is_passed_over(void **state)
{
	struct fixture *f = *state;

	post(f, "s", "abcdef");
	make(f, "{\"messageTimeoutMilliseconds\": 1000}");
	fetch(f, 2);
	fixture_describe(f, "s", "{\"$tb\": 4}");
	at(f, 1000);
	assert_string_equal(fetch(f, 9), "ef");
	fixture_delete(f, "s", APPEND_SOFT_DELETE, EXPECT_ANY);
	at(f, 2000);
	assert_string_equal(fetch(f, 9), "");
	post(f, "s", "g");
	assert_string_equal(fetch(f, 9), "g");
	fixture_delete(f, "s", APPEND_HARD_DELETE, EXPECT_ANY);
	at(f, 3000);
	assert_string_equal(fetch(f, 9), "");
}

/* The data of links; an index's entries have ids of their own. */
static void
expect_links(struct fixture *f, struct task t, const char *expected)
{
	char text[TEXT] = "";
	size_t i, n = 0;

	t.kind = TASK_FETCH;
	t.n = 9;
	t.page = page_new();
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	for (i = 0; i < page_count(t.page); i++) {
		const struct entry *e = page_entry(t.page, i);
		struct slice name =
		    e->link == LINK_NONE ? e->stream : e->target_stream;

		n += (size_t)snprintf(text + n, TEXT - n, "%s%.*s:%c",
		    i > 0 ? " " : "", (int)name.n, name.p,
		    fixture_id_name(
			e->link == LINK_NONE ? &e->event.id : &e->target.id));
	}
	page_free(&t.page);
	assert_string_equal(text, expected);
}

static void
an_index_is_read_like_a_stream(void **state)
{
	struct fixture *f = *state;
	struct task t = {.stream = slice_str("$ce-o")};

	post(f, "o-1", "ab");
	post(f, "p-1", "x");
	post(f, "o-2", "a");
	assert_int_equal(
	    make_on(f, "$ce-o", "{\"messageTimeoutMilliseconds\": 1000}"),
	    ERR_OK);
	expect_links(f, t, "o-1:a o-1:b o-2:a");
	assert_int_equal(acknowledge_on(f, "$ce-o", ACK_DONE, "b"), 1);
	at(f, 1000);
	expect_links(f, t, "o-1:a o-2:a");
}

static void
events_of_one_id_are_told_apart_by_their_ack_ids(void **state)
{
	struct fixture *f = *state;
	struct task t = {.stream = slice_str("$all"), .n = 9};
	struct guid acks[3];

	post(f, "o", "a");
	post(f, "p", "a");
	assert_int_equal(
	    make_on(f, "$all", "{\"messageTimeoutMilliseconds\": 1000}"),
	    ERR_OK);
	t.kind = TASK_FETCH;
	t.page = page_new();
	ask(f, t);
	assert_int_equal(page_count(t.page), 2);
	acks[0] = page_entry(t.page, 1)->answer;
	page_free(&t.page);
	assert_int_equal(ask(f, (struct task){.kind = TASK_ACK,
				    .stream = t.stream,
				    .ids = acks,
				    .nids = 1})
			     .known,
	    1);
	at(f, 1000);
	expect_links(f, (struct task){.stream = t.stream}, "o:a");
}

static void
a_pinned_stream_is_with_one_consumer_and_in_order(void **state)
{
	struct fixture *f = *state;
	struct task t = {
	    .stream = slice_str("$ce-o"), .n = 2, .keeps_order = true};

	post(f, "o-1", "ab");
	post(f, "o-2", "c");
	post(f, "o-1", "d");
	post(f, "o-2", "e");
	assert_int_equal(
	    make_on(f, "$ce-o", "{\"namedConsumerStrategy\": \"Pinned\"}"),
	    ERR_OK);
	t.kind = TASK_FETCH;
	t.page = page_new();
	ask(f, t);
	assert_int_equal(page_count(t.page), 2);
	page_free(&t.page);
	t.n = 0;
	t.page = NULL;
	expect_links(f, t, "o-2:c o-2:e");
	acknowledge_on(f, "$ce-o", ACK_RETRY, "a");
	expect_links(f, t, "");
	acknowledge_on(f, "$ce-o", ACK_DONE, "b");
	expect_links(f, t, "o-1:a o-1:d");
}

static void
what_a_reader_may_not_read_stays_for_others(void **state)
{
	struct fixture *f = *state;
	struct identity *ann = fixture_identity("ann", NULL),
			*bob = fixture_identity("bob", NULL);

	post(f, "o-1", "a");
	post(f, "o-2", "b");
	post(f, "o-1", "c");
	fixture_describe(f, "o-1", "{\"$acl\": {\"$r\": \"ann\"}}");
	assert_int_equal(make_on(f, "$ce-o", ""), ERR_OK);
	expect_links(f, (struct task){.stream = slice_str("$ce-o"), .who = bob},
	    "o-2:b");
	expect_links(f, (struct task){.stream = slice_str("$ce-o"), .who = ann},
	    "o-1:a o-1:c");
	identity_free(&ann);
	identity_free(&bob);
}

/* Names of one length are no names of one stream. */
static void
only_what_one_may_read_is_acked(void **state)
{
	struct fixture *f = *state;
	struct identity *ann = fixture_identity("ann", NULL);
	struct guid ids[] = {fixture_id('a'), fixture_id('b'), fixture_id('c')};
	struct task t = {.kind = TASK_ACK,
	    .stream = slice_str("$ce-o"),
	    .who = ann,
	    .ids = ids,
	    .nids = ARRAY_SIZE(ids)};

	post(f, "o-1", "a");
	post(f, "o-2", "b");
	post(f, "o-3", "c");
	fixture_describe(f, "o-2", "{\"$acl\": {\"$r\": \"bob\"}}");
	assert_int_equal(make_on(f, "$ce-o", ""), ERR_OK);
	expect_links(f, (struct task){.stream = t.stream}, "o-1:a o-2:b o-3:c");
	assert_int_equal(ask(f, t).known, 2);
	t.who = NULL;
	assert_int_equal(ask(f, t).known, 1);
	identity_free(&ann);
}

#define HIDDEN 10000 /* more than one walk scans */

static enum err
read_first(struct txn *tx, void *page)
{
	struct group_feed o = {
	    .name = slice_str("s"), .who = identity_server()};
	struct group_feed_walk w = {.n = 1};
	enum err e = group_feed_open(&o, tx, true);

	page_reset(page);
	return e == ERR_OK ? group_feed_read(&o, &w, page) : e;
}

static void
what_is_hidden_at_the_beginning_is_not_walked_over(void **state)
{
	struct fixture *f = *state;
	struct page *pg = page_new();

	fixture_fill(f, "s", HIDDEN, 1);
	post(f, "s", "a");
	fixture_describe(f, "s", "{\"$tb\": 10000}");
	assert_int_equal(fixture_run(f, TXN_READ, read_first, pg), ERR_OK);
	assert_int_equal(page_count(pg), 1);
	assert_int_equal(page_entry(pg, 0)->event.number, HIDDEN);
	page_free(&pg);
}

/* Whoever asked prints them while others are served. */
static void
messages_name_their_stream_after_other_tasks(void **state)
{
	struct fixture *f = *state;
	struct task t = {.kind = TASK_FETCH, .n = 1, .page = page_new()};

	post(f, "s", "a");
	post(f, "other", "b");
	make(f, "{\"startFrom\": 0}");
	assert_int_equal(make_on(f, "other", "{\"startFrom\": 0}"), ERR_OK);
	ask(f, t);
	fetch_as(f, (struct task){.n = 1, .stream = slice_str("other")});
	assert_int_equal(page_count(t.page), 1);
	assert_true(slice_is(page_entry(t.page, 0)->stream, "s"));
	page_free(&t.page);
}

static void
who_may_do_what(void **state)
{
	struct fixture *f = *state;
	struct identity *ann = fixture_identity("ann", NULL),
			*bob = fixture_identity("bob", NULL);
	struct task t = {.kind = TASK_FETCH, .n = 1, .page = page_new()};

	post(f, "s", "ab");
	fixture_describe(f, "s", "{\"$acl\": {\"$r\": \"bob\"}}");
	make(f, "");
	t.who = ann;
	assert_int_equal(ask(f, t).outcome, ERR_DENIED);
	t.who = bob;
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	t.kind = TASK_DELETE;
	assert_int_equal(ask(f, t).outcome, ERR_DENIED);
	t.who = NULL;
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	make(f, "{\"acl\": [\"ann\"]}");
	t.kind = TASK_FETCH;
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	t.who = bob;
	assert_int_equal(ask(f, t).outcome, ERR_DENIED);
	t.who = ann;
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	page_free(&t.page);
	identity_free(&ann);
	identity_free(&bob);
}

static void
a_repeated_creation_is_told_from_another(void **state)
{
	struct fixture *f = *state;
	struct group_json text = {.json = slice_str("{\"maxRetryCount\":3}")};
	struct task t = {.kind = TASK_CREATE, .stream = slice_str("s")}, answer;

	make(f, text.json.p);
	assert_int_equal(group_settings_parse(&t.settings, &text), ERR_OK);
	answer = ask(f, t);
	assert_int_equal(answer.outcome, ERR_TAKEN);
	assert_true(answer.is_repeat);
	text.json = slice_str("{\"maxRetryCount\":4}");
	assert_int_equal(group_settings_parse(&t.settings, &text), ERR_OK);
	answer = ask(f, t);
	assert_int_equal(answer.outcome, ERR_TAKEN);
	assert_false(answer.is_repeat);
}

static void
names_that_read_alike_are_told_apart(void **state)
{
	struct fixture *f = *state;
	struct task t = {.kind = TASK_DELETE,
	    .stream = slice_str("a::b"),
	    .name = slice_str("c")};

	post(f, "a", "x");
	t.kind = TASK_CREATE;
	group_settings_parse(
	    &t.settings, &(struct group_json){.json = slice("", 0)});
	assert_int_equal(ask(f, t).outcome, ERR_OK);
	t.stream = slice_str("a");
	t.name = slice_str("b::c");
	assert_int_equal(ask(f, t).outcome, ERR_TAKEN);
	t.kind = TASK_DELETE;
	assert_int_equal(ask(f, t).outcome, ERR_NO_EVENT);
}

/* A txn_body_f. */
static enum err
restore(struct txn *tx, void *arg)
{
	struct rows rows = {.indexing = NULL};
	enum err e = rows_begin(&rows, tx);

	return e == ERR_OK ? group_import(tx, buf_slice(arg)) : e;
}

/* Exports of older versions break lines within an acl. */
static void
a_group_on_several_lines_is_put_together(void **state)
{
	static const char *const lines[] = {
	    "{\"group\":\"g\",\"stream\":\"s\",\"settings\":{\"acl\":[",
	    "  \"a\",", "  \"b\"]},\"next\":\"1\"}"};
	struct fixture *f = *state;
	struct buf group = {0};
	size_t i;

	post(f, "s", "abc");
	for (i = 0; i < ARRAY_SIZE(lines); i++)
		assert_int_equal(
		    group_export_add_line(&group, slice_str(lines[i])),
		    i + 1 == ARRAY_SIZE(lines));
	assert_int_equal(fixture_run(f, TXN_WRITE, restore, &group), ERR_OK);
	assert_string_equal(fetch(f, 9), "bc");
	buf_reset(&group);
	assert_true(
	    group_export_add_line(&group, slice_str("{\"group\":\"g\"}")));
	buf_fini(&group);
}

#define IN_STORE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_STORE(each_message_goes_to_one_consumer),
	    IN_STORE(what_was_acked_never_comes_again),
	    IN_STORE(a_late_ack_counts),
	    IN_STORE(a_repeated_creation_is_told_from_another),
	    IN_STORE(an_ack_counts_though_the_hand_out_was_forgotten),
	    IN_STORE(
		an_id_ends_the_event_that_repeats_it_once_late_acks_are_over),
	    IN_STORE(a_clock_that_was_set_back_keeps_nothing_away),
	    IN_STORE(delays_keep_their_length_when_the_clock_is_set_back),
	    IN_STORE(what_was_refused_comes_before_what_is_new_and_in_order),
	    IN_STORE(what_is_put_off_comes_then_and_is_no_retry),
	    IN_STORE(after_the_last_retry_it_is_parked),
	    IN_STORE(parked_messages_can_be_replayed),
	    IN_STORE(many_parked_messages_are_replayed_in_parts),
	    IN_STORE(a_change_restarts_where_nobody_acked),
	    IN_STORE(a_deleted_one_leaves_nothing),
	    IN_STORE(it_starts_where_it_is_told),
	    IN_STORE(what_was_removed_beneath_is_passed_over),
	    IN_STORE(an_index_is_read_like_a_stream),
	    IN_STORE(events_of_one_id_are_told_apart_by_their_ack_ids),
	    IN_STORE(a_pinned_stream_is_with_one_consumer_and_in_order),
	    IN_STORE(what_a_reader_may_not_read_stays_for_others),
	    IN_STORE(only_what_one_may_read_is_acked),
	    IN_STORE(what_is_hidden_at_the_beginning_is_not_walked_over),
	    IN_STORE(messages_name_their_stream_after_other_tasks),
	    IN_STORE(who_may_do_what),
	    IN_STORE(names_that_read_alike_are_told_apart),
	    IN_STORE(a_group_on_several_lines_is_put_together),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
