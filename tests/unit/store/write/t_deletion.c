#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/bdb/tables/scavenged.h"
#include "store/maintenance/scavenge.h"
#include "store/settings/stream.h"
#include "store/write/erasure.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

/* What the newest event that a stream shows has as data. */
static void
expect_newest(struct fixture *f, const char *stream, const char *data)
{
	struct stream_range all = {0, INT64_MAX};
	struct page *pg = page_new();
	struct slice found;
	char *text;

	assert_int_equal(fixture_read(f, stream, all, pg), ERR_OK);
	assert_true(page_count(pg) > 0);
	found = page_entry(pg, page_count(pg) - 1)->event.data;
	text = xstrndup(found.p, found.n);
	assert_string_equal(text, data);
	free(text);
	page_free(&pg);
}

static void
expect_shown(struct fixture *f, const char *stream, const char *ids)
{
	struct stream_range all = {0, INT64_MAX};
	struct page *pg = page_new();

	assert_int_equal(fixture_read(f, stream, all, pg), ERR_OK);
	assert_string_equal(fixture_page_ids(f, pg), ids);
	page_free(&pg);
}

static void
expect_missing(struct fixture *f, const char *stream, enum err e)
{
	struct stream_range all = {0, INT64_MAX};
	struct page *pg = page_new();

	assert_int_equal(fixture_read(f, stream, all, pg), e);
	page_free(&pg);
}

static void
post(struct fixture *f, const char *stream, const char *ids)
{
	assert_int_equal(
	    fixture_post(f, stream, EXPECT_ANY, ids).outcome, ERR_OK);
}

static void
describe(struct fixture *f, const char *stream, const char *document)
{
	assert_int_equal(fixture_describe(f, stream, document).outcome, ERR_OK);
}

static void
soft_delete(struct fixture *f, const char *stream)
{
	assert_int_equal(
	    fixture_delete(f, stream, APPEND_SOFT_DELETE, EXPECT_ANY).outcome,
	    ERR_OK);
}

static void
hard_delete(struct fixture *f, const char *stream)
{
	assert_int_equal(
	    fixture_delete(f, stream, APPEND_HARD_DELETE, EXPECT_ANY).outcome,
	    ERR_OK);
}

static void
a_soft_deletion_hides_the_stream_and_keeps_its_metadata(void **state)
{
	struct fixture *f = *state;

	post(f, "so1", "abc");
	describe(f, "so1",
	    "{\"$acl\":{\"$r\":\"x\"},\"$tb\":1,\"$maxCount\":5,\"mine\":0."
	    "10}");
	soft_delete(f, "so1");
	expect_newest(f, "$$so1",
	    "{\"$acl\":{\"$r\":\"x\"},\"$maxCount\":5,\"mine\":0.10,"
	    "\"$tb\":9223372036854775807}");
	expect_missing(f, "so1", ERR_NO_STREAM);
	assert_string_equal(fixture_ids(f, "so1"), "abc");
	post(f, "so1", "d");
	expect_newest(f, "$$so1",
	    "{\"$acl\":{\"$r\":\"x\"},\"$maxCount\":5,\"mine\":0.10,"
	    "\"$tb\":3}");
}

static void
a_soft_deletion_can_be_repeated(void **state)
{
	struct fixture *f = *state;

	post(f, "so2", "abc");
	soft_delete(f, "so2");
	soft_delete(f, "so2");
	assert_string_equal(fixture_ids(f, "$$so2"), "**");
	expect_missing(f, "so2", ERR_NO_STREAM);
}

static void
writing_again_truncates_before_the_new_events(void **state)
{
	struct fixture *f = *state;
	struct append a;

	post(f, "re1", "abc");
	soft_delete(f, "re1");
	a = fixture_post(f, "re1", EXPECT_NO_STREAM, "de");
	assert_int_equal(a.first, 3);
	assert_int_equal(a.current, 4);
	expect_newest(f, "$$re1", "{\"$tb\":3}");
	expect_shown(f, "re1", "de");
	assert_string_equal(fixture_ids(f, "re1"), "abcde");
}

static void
only_the_first_write_after_a_deletion_restores(void **state)
{
	struct fixture *f = *state;

	post(f, "re2", "abc");
	soft_delete(f, "re2");
	post(f, "re2", "d");
	post(f, "re2", "e");
	assert_string_equal(fixture_ids(f, "$$re2"), "**");
	expect_shown(f, "re2", "de");
}

static void
a_stream_can_be_deleted_and_written_again_and_again(void **state)
{
	struct fixture *f = *state;

	post(f, "re3", "a");
	soft_delete(f, "re3");
	post(f, "re3", "b");
	soft_delete(f, "re3");
	post(f, "re3", "c");
	expect_newest(f, "$$re3", "{\"$tb\":2}");
	expect_shown(f, "re3", "c");
}

static void
a_stream_hidden_by_its_users_own_tb_keeps_its_metadata(void **state)
{
	struct fixture *f = *state;

	post(f, "re4", "abc");
	describe(f, "re4",
	    "{ \"a\" : [1, 2], \"$tb\" : 9223372036854775807, "
	    "\"$maxCount\":5}");
	expect_missing(f, "re4", ERR_NO_STREAM);
	post(f, "re4", "d");
	expect_newest(f, "$$re4", "{\"a\":[1, 2],\"$maxCount\":5,\"$tb\":3}");
	expect_shown(f, "re4", "d");
}

static void
metadata_posted_to_a_soft_deleted_stream_restores_it(void **state)
{
	struct fixture *f = *state;
	struct append a;
	uint64_t end;

	post(f, "me1", "abc");
	soft_delete(f, "me1");
	end = fixture_end(f);
	a = fixture_describe(f, "me1", "{\"$maxCount\":2,\"k\":\"v\"}");
	assert_int_equal(a.outcome, ERR_OK);
	assert_int_equal(a.first, 1);
	assert_int_equal(a.current, 2);
	assert_int_equal(a.position, end);
	expect_newest(f, "$$me1", "{\"$maxCount\":2,\"k\":\"v\",\"$tb\":3}");
	expect_shown(f, "me1", "");
	post(f, "me1", "d");
	expect_shown(f, "me1", "d");
	assert_string_equal(fixture_ids(f, "$$me1"), "***");
}

static void
the_server_overrules_a_tb_posted_to_a_soft_deleted_stream(void **state)
{
	struct fixture *f = *state;

	post(f, "me2", "abc");
	soft_delete(f, "me2");
	describe(f, "me2", "{\"$tb\":1}");
	expect_newest(f, "$$me2", "{\"$tb\":3}");
	expect_shown(f, "me2", "");
}

static void
metadata_may_come_before_the_stream(void **state)
{
	struct fixture *f = *state;

	describe(f, "me3", "{\"$maxCount\":1}");
	expect_missing(f, "me3", ERR_NO_STREAM);
	expect_newest(f, "$$me3", "{\"$maxCount\":1}");
	post(f, "me3", "abc");
	expect_shown(f, "me3", "c");
}

static void
metadata_is_versioned_by_the_metastream(void **state)
{
	struct fixture *f = *state;

	post(f, "me4", "abc");
	assert_int_equal(
	    fixture_post(f, "$$me4", 2, "x").outcome, ERR_WRONG_VERSION);
	assert_int_equal(
	    fixture_post(f, "$$me4", EXPECT_NO_STREAM, "x").outcome, ERR_OK);
	assert_int_equal(fixture_post(f, "$$me4", 0, "y").outcome, ERR_OK);
	assert_int_equal(
	    fixture_post(f, "$$me4", EXPECT_NO_STREAM, "xy").outcome, ERR_OK);
}

static void
a_metastream_must_have_been_written_to_exist(void **state)
{
	struct fixture *f = *state;

	post(f, "me5", "abc");
	assert_int_equal(fixture_post(f, "$$me5", EXPECT_STREAM, "x").outcome,
	    ERR_WRONG_VERSION);
}

static void
the_last_event_of_a_batch_of_metadata_counts(void **state)
{
	struct fixture *f = *state;

	post(f, "me6", "abc");
	describe(f, "me6", "{\"$maxCount\":1}");
	/* Their data has no setting. */
	post(f, "$$me6", "xy");
	expect_shown(f, "me6", "abc");
}

static void
metadata_of_metadata_has_no_effect(void **state)
{
	struct fixture *f = *state;

	post(f, "me7", "abc");
	describe(f, "me7", "{\"$maxCount\":2}");
	describe(f, "$$me7", "{\"$tb\":9223372036854775807}");
	expect_newest(f, "$$me7", "{\"$maxCount\":2}");
	expect_shown(f, "me7", "bc");
}

static void
a_hard_deletion_ends_stream_and_metastream(void **state)
{
	struct fixture *f = *state;
	struct append a;

	post(f, "ha1", "abc");
	describe(f, "ha1", "{}");
	hard_delete(f, "ha1");
	expect_missing(f, "ha1", ERR_DELETED);
	expect_missing(f, "$$ha1", ERR_DELETED);
	a = fixture_describe(f, "ha1", "{}");
	assert_int_equal(a.outcome, ERR_DELETED);
	assert_string_equal(fixture_ids(f, "$$ha1"), "*");
}

static void
a_hard_deletion_needs_no_stream(void **state)
{
	struct fixture *f = *state;

	hard_delete(f, "ha2");
	expect_missing(f, "ha2", ERR_DELETED);
	expect_missing(f, "$$ha2", ERR_DELETED);
}

/* The last event of all. */
static enum err
read_newest(struct txn *tx, void *arg)
{
	page_reset(arg);
	return fixture_all_back(tx, UINT64_MAX, 1, arg);
}

static void
a_tombstone_stands_in_all(void **state)
{
	struct fixture *f = *state;
	struct page *pg = page_new();
	struct append a;

	a = fixture_delete(f, "ha3", APPEND_HARD_DELETE, EXPECT_NO_STREAM);
	assert_int_equal(a.outcome, ERR_OK);
	assert_int_equal(fixture_run(f, TXN_READ, read_newest, pg), ERR_OK);
	assert_int_equal(page_count(pg), 1);
	assert_int_equal(page_entry(pg, 0)->event.position, a.position);
	assert_true(slice_is(page_entry(pg, 0)->stream, "ha3"));
	assert_true(slice_is(page_entry(pg, 0)->event.type, "$streamDeleted"));
	page_free(&pg);
}

/* As the writer does it when a recovery left the outcome unknown. */
static void
a_deletion_run_again_is_carried_out_once(void **state)
{
	static const enum append_kind kinds[] = {
	    APPEND_SOFT_DELETE, APPEND_HARD_DELETE};
	struct fixture *f = *state;
	struct append a;
	uint64_t position;
	size_t i;

	for (i = 0; i < 2; i++) {
		a = fixture_delete(f, "again", kinds[i], EXPECT_ANY);
		assert_int_equal(a.outcome, ERR_OK);
		position = a.position;
		assert_int_equal(fixture_write(f, &a), ERR_OK);
		assert_int_equal(a.outcome, ERR_OK);
		a = fixture_delete(f, "other", APPEND_SOFT_DELETE, EXPECT_ANY);
		assert_int_equal(a.position, position + 1);
	}
}

static void
expect_post(struct fixture *f, const char *stream, int64_t expected,
    const char *ids, int64_t first)
{
	struct append a = fixture_post(f, stream, expected, ids);

	assert_int_equal(a.outcome, ERR_OK);
	assert_int_equal(a.first, first);
}

static void
expect_refused(
    struct fixture *f, const char *stream, int64_t expected, const char *ids)
{
	assert_int_equal(
	    fixture_post(f, stream, expected, ids).outcome, ERR_WRONG_VERSION);
}

static void
what_made_a_stream_anew_can_be_repeated(void **state)
{
	struct fixture *f = *state;

	expect_post(f, "anew", EXPECT_NO_STREAM, "ab", 0);
	soft_delete(f, "anew");
	expect_post(f, "anew", EXPECT_NO_STREAM, "cd", 2);
	post(f, "anew", "e");
	expect_post(f, "anew", EXPECT_NO_STREAM, "cd", 2);
	expect_refused(f, "anew", EXPECT_NO_STREAM, "de");
	expect_refused(f, "anew", EXPECT_NO_STREAM, "e");
	assert_string_equal(fixture_ids(f, "anew"), "abcde");
}

/* Whatever became of the stream's $tb meanwhile. */
static void
so_it_can_after_a_change_of_metadata(void **state)
{
	struct fixture *f = *state;

	post(f, "anew2", "a");
	soft_delete(f, "anew2");
	expect_post(f, "anew2", EXPECT_NO_STREAM, "bc", 1);
	describe(f, "anew2", "{\"$maxCount\":100}");
	expect_post(f, "anew2", EXPECT_NO_STREAM, "bc", 1);
	expect_post(f, "anew2", EXPECT_NO_STREAM, "a", 0);
	expect_refused(f, "anew2", EXPECT_NO_STREAM, "c");
	assert_string_equal(fixture_ids(f, "anew2"), "abc");
}

static void
what_a_soft_deletion_took_is_written_anew(void **state)
{
	struct fixture *f = *state;

	post(f, "same", "abc");
	soft_delete(f, "same");
	/* One by one, as the first time. */
	expect_post(f, "same", EXPECT_ANY, "a", 3);
	expect_post(f, "same", EXPECT_ANY, "b", 4);
	expect_shown(f, "same", "ab");
	expect_post(f, "same", EXPECT_ANY, "ab", 3);
	expect_post(f, "same", 4, "c", 5);
	soft_delete(f, "same");
	expect_post(f, "same", EXPECT_NO_STREAM, "abc", 6);
	expect_shown(f, "same", "abc");
	assert_string_equal(fixture_ids(f, "same"), "abcabcabc");
}

static void
what_its_user_truncated_is_known_for_ever(void **state)
{
	struct fixture *f = *state;

	post(f, "cut", "abc");
	describe(f, "cut", "{\"$tb\":2}");
	expect_post(f, "cut", EXPECT_ANY, "a", 0);
	soft_delete(f, "cut");
	expect_post(f, "cut", EXPECT_ANY, "de", 3);
	describe(f, "cut", "{\"$tb\":4}");
	expect_post(f, "cut", EXPECT_ANY, "d", 3);
	expect_post(f, "cut", EXPECT_ANY, "c", 5);
	assert_string_equal(fixture_ids(f, "cut"), "abcdec");
}

static void
what_is_shown_again_is_known_again(void **state)
{
	struct fixture *f = *state;

	post(f, "back", "ab");
	soft_delete(f, "back");
	post(f, "back", "c");
	describe(f, "back", "{\"$tb\":1}");
	expect_post(f, "back", EXPECT_ANY, "b", 1);
	expect_post(f, "back", EXPECT_ANY, "a", 3);
}

/* A metadata document whose $acl has this many bytes. */
static char *
document_with_acl(size_t acl_bytes)
{
	const char head[] = "{\"$r\":\"", tail[] = "\"}";
	size_t n = acl_bytes - (sizeof(head) - 1) - (sizeof(tail) - 1);
	char *user = xcalloc(1, n + 1), *text;

	memset(user, 'u', n);
	text = xasprintf("{\"$acl\":%s%s%s}", head, user, tail);
	free(user);
	return text;
}

static enum err
describe_with_acl(struct fixture *f, const char *stream, size_t acl_bytes)
{
	char *text = document_with_acl(acl_bytes);
	enum err e = fixture_describe(f, stream, text).outcome;

	free(text);
	return e;
}

static void
an_acl_of_the_greatest_size_is_taken(void **state)
{
	struct fixture *f = *state;

	post(f, "ac1", "abc");
	assert_int_equal(describe_with_acl(f, "ac1", SETTINGS_MAX_ACL), ERR_OK);
	soft_delete(f, "ac1");
	assert_int_equal(describe_with_acl(f, "ac1", SETTINGS_MAX_ACL), ERR_OK);
	expect_shown(f, "ac1", "");
}

static void
a_greater_acl_is_refused_and_writes_nothing(void **state)
{
	struct fixture *f = *state;
	uint64_t end = fixture_end(f);

	assert_int_equal(
	    describe_with_acl(f, "ac2", SETTINGS_MAX_ACL + 1), ERR_INVALID);
	assert_int_equal(f->failure, ERR_OK);
	assert_int_equal(fixture_end(f), end);
	assert_string_equal(fixture_ids(f, "$$ac2"), "");
}

/* Event x of a batch to a stream, with this document; y is a good one. */
static struct append
put_two(struct fixture *f, const char *stream, const char *document)
{
	struct event evs[] = {{.id = fixture_id('x'),
				  .type = slice_str("t"),
				  .data = slice_str(document),
				  .flags = EVENT_DATA_IS_JSON},
	    {.id = fixture_id('y'),
		.type = slice_str("t"),
		.data = slice_str("{}"),
		.flags = EVENT_DATA_IS_JSON}};
	struct new_event events[2];
	struct append a = {.stream = slice_str(stream),
	    .expected = EXPECT_ANY,
	    .events = events,
	    .n = 2,
	    .who = identity_server()};
	size_t i;

	for (i = 0; i < 2; i++)
		assert_int_equal(new_event_init(&events[i], &evs[i]), ERR_OK);
	fixture_write(f, &a);
	for (i = 0; i < 2; i++)
		new_event_fini(&events[i]);
	return a;
}

/* It alone: others in the transaction are written. */
static void
documents_that_cannot_be_used_are_refused_and_write_nothing(void **state)
{
	static const struct {
		const char *stream, *document;
		enum err outcome;
	} cases[] = {
	    {"$$no", "{\"$maxAge\":\"7d\"}", ERR_INVALID},
	    {"$$no", "[]", ERR_INVALID},
	    {"$$no", "{\"$acl\":{\"$r\":\"x\"},}", ERR_INVALID},
	    {"$$no", "{\"$userStreamAcl\":5}", ERR_OK},
	    {"$settings", "{\"$userStreamAcl\":5}", ERR_INVALID},
	    {"$settings", "{\"$systemStreamAcl\":{\"$x\":\"y\"}}", ERR_INVALID},
	    {"$settings", "1", ERR_INVALID},
	    {"$settings", "", ERR_INVALID},
	    {"$settings", "{\"$maxAge\":\"7d\"}", ERR_OK},
	    {"no", "[]", ERR_OK},
	    {"$settings2", "[]", ERR_OK},
	};
	struct fixture *f = *state;
	struct append a;
	uint64_t end;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(cases); i++) {
		end = fixture_end(f);
		a = put_two(f, cases[i].stream, cases[i].document);
		assert_int_equal(a.outcome, cases[i].outcome);
		assert_int_equal(f->failure, ERR_OK);
		assert_int_equal(
		    fixture_end(f), end + (a.outcome == ERR_OK ? 2 : 0));
	}
}

static void
nothing_of_all_this_leaves_a_fault(void **state)
{
	assert_int_equal(fixture_faults(*state), 0);
}

/* A txn_body_f: as if many events had been written to other streams. */
static enum err
skip_positions(struct txn *tx, void *unused)
{
	struct rows rs = {.indexing = NULL};
	enum err e = rows_begin(&rs, tx);

	(void)unused;
	rows_seek(&rs, rs.next.position + 100000);
	return e == ERR_OK ? rows_end(&rs) : e;
}

static void
grow_old(struct fixture *f)
{
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, skip_positions, NULL), ERR_OK);
}

/*
 * Append to "s" by KurrentDB's rules.  Each event is two characters: its id and
 * its data.  Returns the first one's number, or -1 for a wrong version.
 */
static int64_t
send_events(struct fixture *f, int64_t expected, const char *events)
{
	struct new_event made[4];
	struct append a = {.stream = slice_str("s"),
	    .expected = expected,
	    .events = made,
	    .as_kurrentdb = true,
	    .who = identity_server()};
	struct event ev = {.type = slice_str("t")};
	enum err e;

	for (; *events != '\0'; events += 2) {
		ev.id = fixture_id(events[0]);
		ev.data = slice(events + 1, 1);
		assert_int_equal(new_event_init(&made[a.n++], &ev), ERR_OK);
	}
	e = fixture_write(f, &a);
	while (a.n > 0)
		new_event_fini(&made[--a.n]);
	assert_true(e == ERR_OK || e == ERR_WRONG_VERSION);
	return e == ERR_OK ? a.first : -1;
}

static void
delete_old_stream(struct fixture *f)
{
	send_events(f, EXPECT_ANY, "a1b1");
	grow_old(f);
	soft_delete(f, "s");
}

static void
old_ids_with_other_content_are_written_once(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
	expect_shown(f, "s", "ab");
	assert_int_equal(fixture_faults(f), 0);
}

static void
recent_ids_are_a_retry_whatever_the_content(void **state)
{
	struct fixture *f = *state;

	grow_old(f);
	send_events(f, EXPECT_ANY, "a1b1");
	soft_delete(f, "s");
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 0);
	expect_missing(f, "s", ERR_NO_STREAM);
}

static void
old_ids_with_the_same_content_are_a_retry(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1b1"), 0);
	assert_int_equal(send_events(f, EXPECT_NO_STREAM, "a1b1"), 0);
	expect_missing(f, "s", ERR_NO_STREAM);
}

static void
old_ids_of_events_that_are_shown_are_a_retry(void **state)
{
	struct fixture *f = *state;

	send_events(f, EXPECT_ANY, "a1b1");
	describe(f, "s", "{\"$maxAge\":3600}");
	grow_old(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 0);
}

static void
one_changed_event_makes_a_rewrite(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1b2"), 2);
	expect_shown(f, "s", "ab");
}

static void
a_rewrite_goes_on_with_unchanged_events(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2"), 2);
	assert_int_equal(send_events(f, EXPECT_ANY, "b1"), 3);
}

static void
a_rewrite_goes_on_behind_events_that_it_leaves_out(void **state)
{
	struct fixture *f = *state;
	int try;

	send_events(f, EXPECT_ANY, "a1b1c1d1");
	send_events(f, EXPECT_ANY, "e1f1");
	grow_old(f);
	soft_delete(f, "s");
	for (try = 0; try < 2; try++) {
		assert_int_equal(send_events(f, EXPECT_ANY, "a1"), 0);
		assert_int_equal(send_events(f, EXPECT_ANY, "b2"), 6);
		assert_int_equal(send_events(f, EXPECT_ANY, "e1"), 7);
		assert_int_equal(send_events(f, EXPECT_ANY, "f1"), 8);
	}
	expect_shown(f, "s", "bef");
}

static void
an_unchanged_event_far_into_a_stream_is_a_retry(void **state)
{
	struct fixture *f = *state;
	struct event ev = {.type = slice_str("t")};
	int i;

	send_events(f, EXPECT_ANY, "a1a1");
	for (i = 1; i <= 1001; i++) {
		memcpy(ev.id.b, &i, sizeof(i));
		fixture_put(f, "s", &ev);
	}
	send_events(f, EXPECT_ANY, "b1");
	grow_old(f);
	send_events(f, EXPECT_ANY, "c1");
	describe(f, "s", "{\"$maxCount\":1}");
	assert_int_equal(send_events(f, EXPECT_ANY, "b1"), 1003);
}

static void
a_late_retry_of_a_rewrite_is_no_second_rewrite(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
	grow_old(f);
	soft_delete(f, "s");
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
}

static void
a_rewrite_may_expect_no_stream(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, EXPECT_NO_STREAM, "a2b2"), 2);
	assert_int_equal(send_events(f, EXPECT_NO_STREAM, "a2b2"), 2);
	expect_shown(f, "s", "ab");
}

static void
a_rewrite_that_is_behind_is_refused(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(send_events(f, 0, "b2"), -1);
}

static void
truncated_and_expired_events_can_be_rewritten(void **state)
{
	struct fixture *f = *state;

	f->now = clock_now_ticks() - INT64_C(7200) * CLOCK_TICKS_PER_S;
	send_events(f, EXPECT_ANY, "a1b1");
	f->now = 0;
	grow_old(f);
	describe(f, "s", "{\"$tb\":1}");
	assert_int_equal(send_events(f, EXPECT_ANY, "a2"), 2);
	describe(f, "s", "{\"$maxAge\":3600}");
	assert_int_equal(send_events(f, EXPECT_ANY, "b2"), 3);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
}

static uint64_t
scavenge(struct fixture *f)
{
	struct scavenge s = {0};

	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
	return s.events;
}

static size_t
count_old_rows(struct fixture *f)
{
	struct scavenged_list old = {0};

	assert_int_equal(
	    fixture_run(f, TXN_READ, tbl_scavenged_list_old, &old), ERR_OK);
	return old.n;
}

static void
recent_ids_are_a_retry_after_each_scavenge(void **state)
{
	struct fixture *f = *state;

	send_events(f, EXPECT_ANY, "a1");
	describe(f, "s", "{\"$maxCount\":1}");
	grow_old(f);
	send_events(f, EXPECT_ANY, "b1c1");
	assert_int_equal(scavenge(f), 2);
	send_events(f, EXPECT_ANY, "d1");
	assert_int_equal(scavenge(f), 1);
	assert_int_equal(send_events(f, EXPECT_ANY, "b1c1"), 1);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1"), 4);
}

static void
events_that_were_scavenged_young_grow_stale(void **state)
{
	struct fixture *f = *state;

	grow_old(f);
	send_events(f, EXPECT_ANY, "a1b1");
	soft_delete(f, "s");
	assert_int_equal(scavenge(f), 2);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 0);
	grow_old(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
	assert_int_equal(count_old_rows(f), 1);
	scavenge(f);
	assert_int_equal(count_old_rows(f), 0);
}

static void
scavenged_events_count_as_different(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	assert_int_equal(scavenge(f), 2);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1b1"), 2);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1b1"), 2);
	assert_int_equal(fixture_faults(f), 0);
}

static void
retry_after_erasure(struct fixture *f, unsigned int flags)
{
	fixture_put(f, "s",
	    &(struct event){
		.id = fixture_id('a'), .type = slice_str("t"), .flags = flags});
	grow_old(f);
	soft_delete(f, "s");
	assert_int_equal(send_events(f, EXPECT_ANY, "a1"), -1);
}

static void
a_late_retry_does_not_bring_erased_data_back(void **state)
{
	retry_after_erasure(*state, EVENT_ERASED);
}

static void
a_late_retry_does_not_bring_erased_fields_back(void **state)
{
	retry_after_erasure(*state, EVENT_FIELDS_ERASED);
}

static void
record_erasure(struct fixture *f, char id, const char *data)
{
	fixture_put(f, ERASURE_STREAM,
	    &(struct event){.id = fixture_id(id),
		.type = slice_str(ERASURE_COMPLETED),
		.data = slice_str(data)});
}

static void
erased_data_does_not_come_back_after_a_scavenge(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	scavenge(f);
	record_erasure(f, 'x', "{\"stream\":\"other\"}");
	assert_int_equal(send_events(f, EXPECT_ANY, "a1"), 2);
	record_erasure(f, 'y', "{\"stream\":\"s\"}");
	record_erasure(f, 'z', "{\"stream\":\"other\"}");
	assert_int_equal(send_events(f, EXPECT_ANY, "b1"), -1);
	assert_int_equal(send_events(f, EXPECT_ANY, "b1c1"), -1);
}

static void
an_erasure_by_tag_may_have_been_in_any_stream(void **state)
{
	struct fixture *f = *state;

	delete_old_stream(f);
	record_erasure(f, 'x', "{\"tagKey\":\"customer\"}");
	scavenge(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1b1"), -1);
	assert_int_equal(send_events(f, EXPECT_NO_STREAM, "a1b1"), -1);
}

static void
a_rewrite_takes_over_recent_ids_too(void **state)
{
	struct fixture *f = *state;

	send_events(f, EXPECT_ANY, "a1");
	grow_old(f);
	send_events(f, EXPECT_ANY, "b1");
	soft_delete(f, "s");
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
	grow_old(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a2b2"), 2);
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_copy_from_before_a_truncation_is_written_once(void **state)
{
	struct fixture *f = *state;

	send_events(f, EXPECT_ANY, "x1a1b1");
	assert_int_equal(send_events(f, 2, "a1b2"), 3);
	describe(f, "s", "{\"$tb\":3}");
	grow_old(f);
	assert_int_equal(send_events(f, EXPECT_ANY, "a1b2"), 3);
	assert_int_equal(send_events(f, EXPECT_ANY, "b2"), 4);
	expect_shown(f, "s", "ab");
}

static void
a_copy_is_found_far_from_the_end(void **state)
{
	struct fixture *f = *state;
	int64_t last;

	send_events(f, EXPECT_ANY, "a1b1");
	grow_old(f);
	assert_int_equal(send_events(f, 1, "a2b2"), 2);
	for (last = 3; last < 1100; last += 4)
		assert_int_equal(send_events(f, last, "w1x1y1z1"), last + 1);
	describe(f, "s", "{\"$tb\":2}");
	assert_int_equal(send_events(f, EXPECT_ANY, "b2"), 3);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		a_soft_deletion_hides_the_stream_and_keeps_its_metadata),
	    cmocka_unit_test(a_soft_deletion_can_be_repeated),
	    cmocka_unit_test(writing_again_truncates_before_the_new_events),
	    cmocka_unit_test(only_the_first_write_after_a_deletion_restores),
	    cmocka_unit_test(
		a_stream_can_be_deleted_and_written_again_and_again),
	    cmocka_unit_test(
		a_stream_hidden_by_its_users_own_tb_keeps_its_metadata),
	    cmocka_unit_test(
		metadata_posted_to_a_soft_deleted_stream_restores_it),
	    cmocka_unit_test(
		the_server_overrules_a_tb_posted_to_a_soft_deleted_stream),
	    cmocka_unit_test(metadata_may_come_before_the_stream),
	    cmocka_unit_test(metadata_is_versioned_by_the_metastream),
	    cmocka_unit_test(a_metastream_must_have_been_written_to_exist),
	    cmocka_unit_test(the_last_event_of_a_batch_of_metadata_counts),
	    cmocka_unit_test(metadata_of_metadata_has_no_effect),
	    cmocka_unit_test(a_hard_deletion_ends_stream_and_metastream),
	    cmocka_unit_test(a_hard_deletion_needs_no_stream),
	    cmocka_unit_test(a_tombstone_stands_in_all),
	    cmocka_unit_test(a_deletion_run_again_is_carried_out_once),
	    cmocka_unit_test(what_made_a_stream_anew_can_be_repeated),
	    cmocka_unit_test(so_it_can_after_a_change_of_metadata),
	    cmocka_unit_test(what_a_soft_deletion_took_is_written_anew),
	    cmocka_unit_test(what_its_user_truncated_is_known_for_ever),
	    cmocka_unit_test(what_is_shown_again_is_known_again),
	    cmocka_unit_test(an_acl_of_the_greatest_size_is_taken),
	    cmocka_unit_test(a_greater_acl_is_refused_and_writes_nothing),
	    cmocka_unit_test(
		documents_that_cannot_be_used_are_refused_and_write_nothing),
	    cmocka_unit_test(nothing_of_all_this_leaves_a_fault),
	    FIXTURE_TEST(old_ids_with_other_content_are_written_once),
	    FIXTURE_TEST(recent_ids_are_a_retry_whatever_the_content),
	    FIXTURE_TEST(old_ids_with_the_same_content_are_a_retry),
	    FIXTURE_TEST(old_ids_of_events_that_are_shown_are_a_retry),
	    FIXTURE_TEST(one_changed_event_makes_a_rewrite),
	    FIXTURE_TEST(a_rewrite_goes_on_with_unchanged_events),
	    FIXTURE_TEST(a_rewrite_goes_on_behind_events_that_it_leaves_out),
	    FIXTURE_TEST(an_unchanged_event_far_into_a_stream_is_a_retry),
	    FIXTURE_TEST(a_late_retry_of_a_rewrite_is_no_second_rewrite),
	    FIXTURE_TEST(a_rewrite_may_expect_no_stream),
	    FIXTURE_TEST(a_rewrite_that_is_behind_is_refused),
	    FIXTURE_TEST(truncated_and_expired_events_can_be_rewritten),
	    FIXTURE_TEST(recent_ids_are_a_retry_after_each_scavenge),
	    FIXTURE_TEST(events_that_were_scavenged_young_grow_stale),
	    FIXTURE_TEST(scavenged_events_count_as_different),
	    FIXTURE_TEST(a_late_retry_does_not_bring_erased_data_back),
	    FIXTURE_TEST(a_late_retry_does_not_bring_erased_fields_back),
	    FIXTURE_TEST(erased_data_does_not_come_back_after_a_scavenge),
	    FIXTURE_TEST(an_erasure_by_tag_may_have_been_in_any_stream),
	    FIXTURE_TEST(a_rewrite_takes_over_recent_ids_too),
	    FIXTURE_TEST(a_copy_from_before_a_truncation_is_written_once),
	    FIXTURE_TEST(a_copy_is_found_far_from_the_end),
	};

	return cmocka_run_group_tests(
	    tests, fixture_env_setup, fixture_env_teardown);
}
