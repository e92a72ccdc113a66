/*
 * t_index_erasure - what the indexes keep of events that are erased or
 * scavenged.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "store/base/buf.h"
#include "store/base/identity.h"
#include "store/bdb/tbl_events.h"
#include "store/bdb/tbl_streams.h"
#include "store/streams/indexing.h"
#include "store/streams/rows.h"
#include "tests/unit/fixture_store.h"

#define RULE       "{\"$tagRules\":[{\"tag\":\"id\",\"from\":\"/id\"}]}"
#define TAGS(list) "{\"$tags\":\"" list "\"}"

static void
put_event(struct fixture *f, const char *stream, const char *data,
    const char *metadata)
{
	struct event ev = {.type = slice_str("t"),
	    .flags = EVENT_DATA_IS_JSON,
	    .data = slice_str(data),
	    .metadata = slice_str(metadata)};
	struct new_event ne;
	struct append a = {.stream = slice_str(stream),
	    .expected = EXPECT_ANY,
	    .events = &ne,
	    .n = 1,
	    .who = identity_server()};

	guid_random(&ev.id);
	assert_int_equal(new_event_init(&ne, &ev), ERR_OK);
	assert_int_equal(fixture_write(f, &a), ERR_OK);
	new_event_fini(&ne);
}

struct erasure {
	struct slice stream;
	int64_t number;
};

/* It has its own indexing and appends nothing, like another process. */
static enum err
erase_rows(struct txn *tx, void *arg)
{
	const struct erasure *e = arg;
	struct rows rows = {.indexing = indexing_new()};
	struct event before = {.number = e->number}, after;
	struct page *pg = page_new();
	struct stream_record r;
	struct new_event ne;

	assert_int_equal(rows_begin(&rows, tx), ERR_OK);
	assert_int_equal(tbl_streams_get(tx, e->stream, &r), ERR_OK);
	assert_int_equal(tbl_events_get(tx, pg, r.id, &before), ERR_OK);
	after = before;
	after.data = slice("", 0);
	after.metadata = slice_str("{\"$erased\":true}");
	assert_int_equal(new_event_init(&ne, &after), ERR_OK);
	new_event_place(&ne, before.position, before.created);
	r.bytes += ne.record_len - event_record_size(&before);
	assert_int_equal(tbl_events_delete(tx, r.id, e->number), ERR_OK);
	assert_int_equal(tbl_events_insert(tx, r.id, e->number, &ne), ERR_OK);
	assert_int_equal(tbl_streams_put(tx, e->stream, &r), ERR_OK);
	assert_int_equal(indexing_erase(rows.indexing,
			     &(struct indexing_event){e->stream, r.id, &before},
			     &(struct indexing_event){e->stream, r.id, &after}),
	    ERR_OK);
	assert_int_equal(rows_end(&rows), ERR_OK);
	new_event_fini(&ne);
	page_free(&pg);
	indexing_free(&rows.indexing);
	return ERR_OK;
}

static void
erase(struct fixture *f, const char *stream, int64_t number)
{
	struct erasure e = {slice_str(stream), number};

	assert_int_equal(fixture_run(f, TXN_WRITE, erase_rows, &e), ERR_OK);
}

/* The numbers that an index shows, or "none"; borrowed until the next call. */
static const char *
numbers(struct fixture *f, const char *index)
{
	struct source s = {.name = slice_str(index)};
	struct source_walk walk = {.n = 20, .most_hidden = SOURCE_MOST_HIDDEN};
	struct page *pg = page_new();
	enum err e = fixture_walk(f, &s, &walk, pg);
	size_t i, n = 0;

	f->ids[0] = '\0';
	for (i = 0; i < page_count(pg); i++)
		n += (size_t)snprintf(f->ids + n, sizeof(f->ids) - n,
		    "%s%" PRId64, i > 0 ? " " : "",
		    page_entry(pg, i)->event.number);
	page_free(&pg);
	assert_true(e == ERR_OK || e == ERR_NO_STREAM);
	return e == ERR_OK ? f->ids : "none";
}

static enum err
expect(struct fixture *f, const char *index, int64_t version)
{
	struct append a = {.kind = APPEND_CONDITION,
	    .stream = slice_str(index),
	    .expected = version,
	    .who = identity_server()};

	return fixture_write(f, &a);
}

static void
an_erased_event_leaves_holes(void **state)
{
	struct fixture *f = *state;
	int i;

	put_event(f, "$settings", RULE, "");
	fixture_upgrade(f);
	for (i = 0; i < 3; i++)
		put_event(f, "a-1", "{\"id\":7}",
		    "{\"$tags\":\"x,y\",\"$correlationId\":\"c\"}");
	erase(f, "a-1", 1);
	assert_string_equal(numbers(f, "$tag-x"), "0 2");
	assert_string_equal(numbers(f, "$tag-y"), "0 2");
	assert_string_equal(numbers(f, "$tag-id:7"), "0 2");
	assert_string_equal(numbers(f, "$bc-c"), "0 2");
	assert_string_equal(numbers(f, "$ce-a"), "0 1 2");
	assert_string_equal(numbers(f, "$et-t"), "0 1 2");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_writer_does_not_bring_an_entry_back(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x"));
	erase(f, "a", 0);
	put_event(f, "a", "{}", TAGS("x"));
	assert_string_equal(numbers(f, "$tag-x"), "1");
	assert_int_equal(fixture_faults(f), 0);
}

static void
an_index_that_is_behind_loses_the_entry(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x"));
	f->without_indexes = true;
	put_event(f, "a", "{}", TAGS("x"));
	put_event(f, "a", "{}", TAGS("x"));
	erase(f, "a", 0);
	erase(f, "a", 2);
	fixture_upgrade(f);
	assert_string_equal(numbers(f, "$tag-x"), "1");
	assert_int_equal(fixture_faults(f), 0);
}

static void
the_last_entry_shown_can_be_expected(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x"));
	put_event(f, "a", "{}", TAGS("x"));
	erase(f, "a", 1);
	assert_int_equal(expect(f, "$tag-x", 1), ERR_OK);
	assert_int_equal(expect(f, "$tag-x", 0), ERR_OK);
	assert_int_equal(expect(f, "$tag-x", -1), ERR_WRONG_VERSION);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_erased_event_leaves_holes),
	    FIXTURE_TEST(a_writer_does_not_bring_an_entry_back),
	    FIXTURE_TEST(an_index_that_is_behind_loses_the_entry),
	    FIXTURE_TEST(the_last_entry_shown_can_be_expected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
