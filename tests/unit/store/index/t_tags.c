/*
 * t_tags - tags and conditions while their indexes are behind, within one
 * transaction or several, and on the way to the master.
 */
#include "config.h"

#include <semaphore.h>

#include "lib/array_size.h"
#include "lib/buf.h"
#include "lib/identity.h"
#include "store/bdb/tables/indexes.h"
#include "store/events/query.h"
#include "store/index/indexing.h"
#include "store/process/ipc/forward_msg.h"
#include "store/process/ipc/forward_reply.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"
#include "store/write/condition.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/agent.h"

#define RULE       "{\"$tagRules\":[{\"tag\":\"id\",\"from\":\"/id\"}]}"
#define TAGS(list) "{\"$tags\":\"" list "\"}"

/* An append of one event, unless an event has a tag. */
struct guarded {
	struct new_event event;
	struct append append;
	struct change change;
};

static void
guarded_init(struct guarded *g, const char *tag, const char *metadata)
{
	struct event ev = {
	    .type = slice_str("t"), .metadata = slice_str(metadata)};
	struct buf json = {0};
	const char *why;

	guid_random(&ev.id);
	assert_int_equal(new_event_init(&g->event, &ev), ERR_OK);
	g->append = (struct append){.stream = slice_str("guarded"),
	    .expected = EXPECT_ANY,
	    .events = &g->event,
	    .n = 1};
	buf_printf(&json, "{\"items\":[{\"tags\":[\"%s\"]}]}", tag);
	g->change = (struct change){.appends = &g->append,
	    .condition =
		condition_new(query_parse(buf_slice(&json), &why), -1)};
	buf_fini(&json);
}

static void
guarded_fini(struct guarded *g)
{
	new_event_fini(&g->event);
	condition_free(&g->change.condition);
}

static enum err
append_unless(struct fixture *f, const char *tag)
{
	struct guarded g;
	enum err e;

	guarded_init(&g, tag, "");
	e = fixture_change(f, &g.change);
	guarded_fini(&g);
	return e;
}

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

static enum err
read_index(struct fixture *f, const char *name)
{
	struct source s = {.name = slice_str(name)};
	struct source_walk walk = {.n = 10, .max_hidden = SOURCE_MAX_HIDDEN};
	struct page *pg = page_new();
	enum err e = fixture_walk(f, &s, &walk, pg);

	page_free(&pg);
	return e;
}

static void
a_new_rule_holds_up_only_its_own_key(void **state)
{
	struct fixture *f = *state;

	put_event(f, "a", "{\"id\":1}", TAGS("other:1"));
	put_event(f, "$settings", RULE, "");
	assert_int_equal(append_unless(f, "id:1"), ERR_BEHIND);
	assert_int_equal(read_index(f, "$tag-id:1"), ERR_BEHIND);
	assert_int_equal(append_unless(f, "other:1"), ERR_WRONG_VERSION);
	assert_int_equal(read_index(f, "$tag-other:1"), ERR_OK);
	put_event(f, "a", "{\"id\":2}", "");
	fixture_upgrade(f);
	put_event(f, "a", "{\"id\":3}", "");
	assert_int_equal(append_unless(f, "id:1"), ERR_WRONG_VERSION);
	assert_int_equal(append_unless(f, "id:2"), ERR_WRONG_VERSION);
	assert_int_equal(append_unless(f, "id:3"), ERR_WRONG_VERSION);
	assert_int_equal(append_unless(f, "id:4"), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
}

static void
what_an_earlier_version_wrote_gets_its_tags(void **state)
{
	struct fixture *f = *state;

	f->without_indexes = true;
	put_event(f, "a", "{}", TAGS("old"));
	f->without_indexes = false;
	assert_int_equal(append_unless(f, "old"), ERR_BEHIND);
	fixture_upgrade(f);
	assert_int_equal(append_unless(f, "old"), ERR_WRONG_VERSION);
	assert_int_equal(fixture_faults(f), 0);
}

static enum err
apply_both(struct txn *tx, void *arg)
{
	struct rows rows = {.indexing = indexing_new()};
	struct append_batch batch = {.rows = &rows, .now = 1};
	struct guarded *g = arg;

	assert_int_equal(rows_begin(&rows, tx), ERR_OK);
	assert_int_equal(change_apply(&g[0].change, &batch), ERR_OK);
	assert_int_equal(change_apply(&g[1].change, &batch), ERR_OK);
	assert_int_equal(rows_end(&rows), ERR_OK);
	indexing_free(&rows.indexing);
	return ERR_OK;
}

static void
a_condition_sees_its_own_transaction(void **state)
{
	struct fixture *f = *state;
	struct guarded g[2];

	guarded_init(&g[0], "x", TAGS("x"));
	guarded_init(&g[1], "x", TAGS("x"));
	assert_int_equal(fixture_run(f, TXN_WRITE, apply_both, g), ERR_OK);
	assert_int_equal(change_outcome(&g[0].change), ERR_OK);
	assert_int_equal(change_outcome(&g[1].change), ERR_WRONG_VERSION);
	assert_int_equal(fixture_faults(f), 0);
	guarded_fini(&g[0]);
	guarded_fini(&g[1]);
}

static enum err
delete_index(struct txn *tx, void *arg)
{
	struct index_key key;

	index_key_make(&key, arg);
	return tbl_indexes_delete(tx, &key, 0);
}

static void
verifying_misses_no_tag(void **state)
{
	struct index_name second = {.kind = INDEX_TAG, .of = slice_str("y")};
	struct fixture *f = *state;

	put_event(f, "a", "{}", TAGS("x,y,y"));
	assert_int_equal(fixture_faults(f), 0);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, delete_index, &second), ERR_OK);
	assert_int_equal(fixture_faults(f), 1);
}

static void
a_forwarded_condition_comes_back_with_its_match(void **state)
{
	struct buf request = {0}, answer = {0};
	struct forward_request *received;
	const struct condition_match *m;
	struct fixture *f = *state;
	struct guarded g;
	enum err e;

	put_event(f, "a", "{}", TAGS("x"));
	guarded_init(&g, "x", "");
	forward_msg_encode(&request, &g.change);
	assert_int_equal(
	    forward_msg_decode(&received, buf_slice(&request)), ERR_OK);
	forward_reply_encode(
	    &answer, &received->change, fixture_change(f, &received->change));
	assert_int_equal(
	    forward_reply_decode(buf_slice(&answer), &g.change, &e), ERR_OK);
	assert_int_equal(e, ERR_WRONG_VERSION);
	m = &g.change.condition->match;
	assert_true(slice_is(slice(m->stream, m->stream_len), "a"));
	assert_true(slice_is(slice(m->type, m->type_len), "t"));
	while (answer.n-- > 0)
		assert_int_equal(
		    forward_reply_decode(buf_slice(&answer), &g.change, &e),
		    ERR_CORRUPT);
	forward_request_free(&received);
	guarded_fini(&g);
	buf_fini(&request);
	buf_fini(&answer);
}

/* A condition on the tag x then needs more than its first transaction. */
static void
put_deleted_events(struct fixture *f)
{
	int i;

	for (i = 0; i < 2 * CONDITION_FIRST_COST; i++)
		put_event(f, "old", "{}", TAGS("x"));
	put_event(f, "$$old", "{\"$tb\":1000}", "");
}

static void
a_resumed_condition_sees_what_was_written_meanwhile(void **state)
{
	struct fixture *f = *state;
	struct guarded g;

	put_deleted_events(f);
	guarded_init(&g, "x", "");
	assert_int_equal(fixture_change(f, &g.change), ERR_BUSY);
	condition_resume(g.change.condition);
	put_event(f, "new", "{}", TAGS("x"));
	assert_int_equal(fixture_change(f, &g.change), ERR_WRONG_VERSION);
	guarded_fini(&g);
}

static void
a_resumed_condition_skips_no_event(void **state)
{
	struct fixture *f = *state;
	struct guarded g;
	enum err e;
	int i;

	put_event(f, "first", "{}", TAGS("x"));
	put_event(f, "$$old", "{\"$tb\":1000}", "");
	for (i = 0; i < 2 * CONDITION_FIRST_COST; i++) {
		put_event(f, "old", "{}", TAGS("x"));
		guarded_init(&g, "x", "");
		while ((e = fixture_change(f, &g.change)) == ERR_BUSY)
			condition_resume(g.change.condition);
		assert_int_equal(e, ERR_WRONG_VERSION);
		guarded_fini(&g);
	}
}

/* A writer_done_f: the writer takes nothing more until the test lets it. */
static void
hold_writer(void *semaphore, enum err e)
{
	(void)e;
	sem_wait(semaphore);
}

static void
keep_result(void *result, enum err e)
{
	*(enum err *)result = e;
}

static void
a_short_condition_overtakes_long_ones(void **state)
{
	struct node *n = *state;
	struct guarded holder, g[12];
	enum err results[ARRAY_SIZE(g)];
	const size_t last = ARRAY_SIZE(g) - 1;
	sem_t go_on;
	size_t i;

	put_deleted_events(&n->f);
	sem_init(&go_on, 0, 0);
	guarded_init(&holder, "y", "");
	submit_change_later(n->f.store, &holder.change, hold_writer, &go_on);
	for (i = 0; i <= last; i++) {
		results[i] = ERR_UNAVAILABLE;
		guarded_init(&g[i], i == last ? "y" : "x", "");
		submit_change_later(
		    n->f.store, &g[i].change, keep_result, &results[i]);
	}
	sem_post(&go_on);
	store_close(&n->f.store);
	for (i = 0; i <= last; i++) {
		assert_int_equal(results[i], ERR_OK);
		guarded_fini(&g[i]);
	}
	/* Those in the holder's transaction may be resumed before it. */
	assert_true(g[last].append.first < g[last - 1].append.first);
	guarded_fini(&holder);
	sem_destroy(&go_on);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_new_rule_holds_up_only_its_own_key),
	    FIXTURE_TEST(what_an_earlier_version_wrote_gets_its_tags),
	    FIXTURE_TEST(a_condition_sees_its_own_transaction),
	    FIXTURE_TEST(verifying_misses_no_tag),
	    FIXTURE_TEST(a_forwarded_condition_comes_back_with_its_match),
	    FIXTURE_TEST(a_resumed_condition_sees_what_was_written_meanwhile),
	    FIXTURE_TEST(a_resumed_condition_skips_no_event),
	    cmocka_unit_test_setup_teardown(
		a_short_condition_overtakes_long_ones, node_setup_open,
		node_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
