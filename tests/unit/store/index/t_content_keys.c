/* The keys of tags and correlation ids that are found before a transaction. */
#include "config.h"

#include "lib/buf.h"
#include "lib/identity.h"
#include "store/events/tag.h"
#include "store/groups/change.h"
#include "store/index/content_keys.h"
#include "store/index/indexing.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

#define RULE(from) "{\"$tagRules\":[{\"tag\":\"id\",\"from\":\"" from "\"}]}"

#define PADDING_BYTES 1000 /* so that an event has room for a few keys */

/* The indexing of a writer, and an append of one event. */
struct writing {
	struct fixture *f;
	struct indexing *indexing;
	struct new_event event;
	struct append append;
	struct buf keys;
};

static enum err
apply_append(struct txn *tx, void *arg)
{
	struct writing *w = arg;
	struct rows rows = {.indexing = w->indexing};
	struct append_batch batch = {.rows = &rows, .now = 1};

	assert_int_equal(rows_begin(&rows, tx), ERR_OK);
	assert_int_equal(append_apply(&w->append, &batch), ERR_OK);
	return rows_end(&rows);
}

static void
prepare(
    struct writing *w, const char *stream, const char *data, const char *meta)
{
	struct event ev = {.type = slice_str("t"),
	    .flags = EVENT_DATA_IS_JSON,
	    .metadata = slice_str(meta)};
	struct buf padded = {0};

	buf_printf(&padded, "%s%*s", data, PADDING_BYTES, "");
	ev.data = buf_slice(&padded);
	guid_random(&ev.id);
	assert_int_equal(new_event_init(&w->event, &ev), ERR_OK);
	buf_fini(&padded);
	w->append = (struct append){.stream = slice_str(stream),
	    .expected = EXPECT_ANY,
	    .events = &w->event,
	    .n = 1,
	    .who = identity_server()};
	content_keys_find(
	    indexing_content_rules(w->indexing), &w->append, &w->keys);
	content_keys_attach(&w->append, buf_slice(&w->keys));
}

static enum err
commit(struct writing *w)
{
	assert_int_equal(fixture_run(w->f, TXN_WRITE, apply_append, w), ERR_OK);
	indexing_confirm(w->indexing);
	content_keys_detach(&w->append);
	buf_fini(&w->keys);
	assert_null(w->event.keys);
	new_event_fini(&w->event);
	return w->append.outcome;
}

/* The append after the settings has the writer read and share the rules. */
static void
set_rules(struct writing *w, const char *settings)
{
	prepare(w, "$settings", settings, "");
	assert_int_equal(commit(w), ERR_OK);
	fixture_upgrade(w->f);
	prepare(w, "other", "{}", "");
	assert_int_equal(commit(w), ERR_OK);
}

static struct writing
begin_writing(struct fixture *f)
{
	struct writing w = {.f = f, .indexing = indexing_new()};

	set_rules(&w, RULE("/a"));
	return w;
}

/* Verifying finds each event's indexes by itself. */
static void
end_writing(struct writing *w)
{
	indexing_free(&w->indexing);
	assert_int_equal(fixture_faults(w->f), 0);
}

static void
they_lead_to_the_indexes_that_the_event_belongs_in(void **state)
{
	struct writing w = begin_writing(*state);

	prepare(&w, "order-1", "{\"a\":[1,2]}",
	    "{\"$correlationId\":\"c\",\"$tags\":\"x\"}");
	assert_true(indexing_accepts(w.indexing, w.event.keys));
	assert_int_equal(w.event.keys->n, 4);
	assert_int_equal(commit(&w), ERR_OK);
	end_writing(&w);
}

static void
a_correlation_id_that_is_a_number_counts(void **state)
{
	struct writing w = begin_writing(*state);

	prepare(&w, "order-1", "{}", "{\"$correlationId\":7}");
	assert_true(w.event.keys->needs_flag);
	assert_int_equal(w.event.keys->n, 1);
	assert_int_equal(commit(&w), ERR_OK);
	end_writing(&w);
}

static void
those_by_an_earlier_rule_are_not_used(void **state)
{
	struct writing w = begin_writing(*state);
	struct writing later = {.f = w.f, .indexing = w.indexing};

	prepare(&w, "order-1", "{\"a\":1,\"b\":2}", "");
	set_rules(&later, RULE("/b"));
	assert_non_null(w.event.keys);
	assert_false(indexing_accepts(w.indexing, w.event.keys));
	assert_int_equal(commit(&w), ERR_OK);
	end_writing(&w);
}

static void
prepare_with_tags(struct writing *w, unsigned int n)
{
	struct buf data = {0};

	buf_add_str(&data, "{\"a\":[0");
	while (--n > 0)
		buf_printf(&data, ",%u", n);
	buf_add(&data, "]}", sizeof("]}"));
	prepare(w, "order-1", data.p, "");
	buf_fini(&data);
}

static void
keys_that_outweigh_their_event_are_left_to_the_writer(void **state)
{
	struct writing w = begin_writing(*state);

	prepare_with_tags(&w, TAG_MAX_TOTAL);
	assert_null(w.event.keys);
	assert_int_equal(commit(&w), ERR_OK);
	end_writing(&w);
}

static void
an_event_with_too_many_tags_is_still_refused(void **state)
{
	struct writing w = begin_writing(*state);

	prepare_with_tags(&w, TAG_MAX_TOTAL + 1);
	assert_int_equal(commit(&w), ERR_INVALID);
	end_writing(&w);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(they_lead_to_the_indexes_that_the_event_belongs_in),
	    FIXTURE_TEST(a_correlation_id_that_is_a_number_counts),
	    FIXTURE_TEST(those_by_an_earlier_rule_are_not_used),
	    FIXTURE_TEST(keys_that_outweigh_their_event_are_left_to_the_writer),
	    FIXTURE_TEST(an_event_with_too_many_tags_is_still_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
