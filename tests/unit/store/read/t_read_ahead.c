/*
 * A walk over streams that take turns is served from copies and remembered
 * names, and shows what the tables hold all the same.
 */
#include "config.h"

#include <stdio.h>

#include "lib/array_size.h"
#include "lib/identity.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/events.h"
#include "store/maintenance/scavenge.h"
#include "store/read/read_ahead.h"
#include "store/write/erasure.h"
#include "tests/unit/fixtures/store.h"

/* Event n of stream s-k has the position STREAMS * n + k, and the id k + 1. */
#define STREAMS 3
#define ROUNDS  150
#define EVENTS  (STREAMS * ROUNDS)
#define SMALL   20 /* bytes of data */

static const char *const names[STREAMS] = {"s-0", "s-1", "s-2"};

static void
take_turns(struct fixture *f, size_t (*size_of)(size_t position))
{
	size_t i;

	for (i = 0; i < EVENTS; i++)
		fixture_fill(f, names[i % STREAMS], 1, size_of(i));
}

static size_t
small(size_t position)
{
	(void)position;
	return SMALL;
}

/* Some do not fit into a run, and some stand on pages of their own. */
static size_t
mixed(size_t position)
{
	static const size_t sizes[] = {1, 300, 300, 900, 20, 2000, 9000};

	return sizes[position / 5 % ARRAY_SIZE(sizes)];
}

static int
fill_store(void **state)
{
	if (fixture_env_setup(state) != 0)
		return -1;
	take_turns(*state, small);
	return 0;
}

struct wish {
	uint64_t position;
	size_t n;
	struct page *page;
};

static enum err
read_all(struct txn *tx, void *arg)
{
	struct wish *w = arg;

	page_reset(w->page);
	return stream_all(tx, w->position, w->n, w->page);
}

static void
expect_page(struct fixture *f, struct wish w, size_t (*size_of)(size_t))
{
	const struct entry *e;
	size_t i;

	w.page = page_new();
	assert_int_equal(fixture_run(f, TXN_READ, read_all, &w), ERR_OK);
	assert_int_equal(page_count(w.page), w.n);
	for (i = w.position; i < w.position + w.n; i++) {
		e = page_entry(w.page, i - w.position);
		assert_true(slice_is(e->stream, names[i % STREAMS]));
		assert_int_equal(e->event.number, i / STREAMS);
		assert_int_equal(e->event.position, i);
		assert_int_equal(e->event.data.n, size_of(i));
	}
	page_free(&w.page);
}

/* Afterwards there are copies of the events from number 1 on. */
static void
begin_walk(struct fixture *f)
{
	expect_page(f, (struct wish){.n = 2 * STREAMS}, small);
}

struct single {
	int64_t number;
	enum err found;
	size_t size; /* of its data */
	bool is_erased;
	int fault; /* of the next call on a table; 0: none */
};

/* Of s-0, after the event before it, which has the stamp read. */
static enum err
read_single(struct txn *tx, void *arg)
{
	struct read_ahead ahead = read_ahead_begin(tx, EVENTS);
	struct single *s = arg;
	struct event ev = {.number = s->number - 1};
	struct read_ahead_request wish = {tx, page_new(), 1, &ev};

	read_ahead_get(&ahead, &wish);
	ev.number = s->number;
	env_set_fault(tx->env, s->fault != 0, s->fault);
	s->found = read_ahead_get(&ahead, &wish);
	env_set_fault(tx->env, 0, 0);
	s->size = ev.data.n;
	s->is_erased = (ev.flags & EVENT_ERASED) != 0;
	page_free(&wish.page);
	return ERR_OK;
}

static struct single
single(struct fixture *f, struct single s)
{
	assert_int_equal(fixture_run(f, TXN_READ, read_single, &s), ERR_OK);
	return s;
}

static void
pages_of_any_size_show_each_event(void **state)
{
	size_t at, n;

	take_turns(*state, mixed);
	for (n = 1; n < EVENTS; n = 2 * n + 1)
		for (at = 0; at + n <= EVENTS; at += n)
			expect_page(*state, (struct wish){at, n, NULL}, mixed);
}

static void
readers_at_different_places_get_their_own_events(void **state)
{
	size_t at;

	for (at = 0; at < 100; at += 10) {
		expect_page(*state, (struct wish){at, 10, NULL}, small);
		expect_page(*state, (struct wish){at + 7, 10, NULL}, small);
		expect_page(*state, (struct wish){at + 90, 10, NULL}, small);
	}
}

static void
a_copy_takes_no_call_on_a_table(void **state)
{
	begin_walk(*state);
	assert_int_equal(
	    single(*state, (struct single){.number = 3, .fault = -1}).found,
	    ERR_OK);
}

static void
erase(struct fixture *f, enum append_kind kind, int64_t number)
{
	static struct erasure erasure = {.n = 1};
	struct event ev = {.type = slice_str("$ErasureCompleted")};
	struct new_event record;
	struct append a = {.kind = kind,
	    .stream = slice_str(ERASURE_STREAM),
	    .expected = EXPECT_ANY,
	    .who = identity_server(),
	    .events = &record,
	    .n = kind == APPEND_EVENTS};

	guid_random(&ev.id);
	assert_int_equal(new_event_init(&record, &ev), ERR_OK);
	erasure.items[0] = (struct erasure_item){slice_str(names[0]), number};
	assert_int_equal(fixture_change(f, &(struct change){.appends = &a,
					       .erasure = &erasure}),
	    ERR_OK);
	new_event_fini(&record);
}

static void
expect_erased(struct fixture *f, int64_t number)
{
	struct single s = single(f, (struct single){.number = number});

	assert_int_equal(s.found, ERR_OK);
	assert_true(s.is_erased);
	assert_int_equal(s.size, 0);
}

static void
an_erasure_ends_the_copies(void **state)
{
	begin_walk(*state);
	erase(*state, APPEND_EVENTS, 3);
	expect_erased(*state, 3);
}

static void
so_does_a_step_of_one_that_leaves_no_record(void **state)
{
	erase(*state, APPEND_EVENTS, ROUNDS - 1);
	begin_walk(*state);
	erase(*state, APPEND_EMPTY, 3);
	expect_erased(*state, 3);
}

static void
so_does_scavenging(void **state)
{
	struct fixture *f = *state;
	struct scavenge s = {0};

	fixture_describe(f, names[0], "{\"$tb\":10}");
	begin_walk(f);
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_int_equal(
	    single(f, (struct single){.number = 3}).found, ERR_NO_EVENT);
}

static void
another_store_has_its_own_events_and_names(void **state)
{
	struct wish w = {.n = 1, .page = page_new()};

	begin_walk(*state);
	fixture_env_teardown(state);
	assert_int_equal(fixture_env_setup(state), 0);
	fixture_fill(*state, "other", 10, SMALL + 1);
	assert_int_equal(
	    single(*state, (struct single){.number = 3}).size, SMALL + 1);
	assert_int_equal(fixture_run(*state, TXN_READ, read_all, &w), ERR_OK);
	assert_true(slice_is(page_entry(w.page, 0)->stream, "other"));
	page_free(&w.page);
}

/* As an append leaves it before its commit: the counters know nothing of it. */
static enum err
put_uncommitted(struct txn *tx, void *arg)
{
	struct event ev = {.type = slice_str("undone")};
	struct new_event ne;
	enum err e = new_event_init(&ne, &ev);

	(void)arg;
	new_event_place(&ne, EVENTS, 0);
	if (e == ERR_OK)
		e = tbl_events_insert(tx, 1, ROUNDS, &ne);
	new_event_fini(&ne);
	return e;
}

static enum err
undo(struct txn *tx, void *arg)
{
	(void)arg;
	return tbl_events_delete(tx, 1, ROUNDS);
}

static void
an_event_that_is_not_committed_is_not_copied(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(
	    fixture_run(f, TXN_WRITE, put_uncommitted, NULL), ERR_OK);
	single(f, (struct single){.number = ROUNDS - 2});
	assert_int_equal(fixture_run(f, TXN_WRITE, undo, NULL), ERR_OK);
	fixture_fill(f, names[0], 1, SMALL);
	assert_int_equal(
	    single(f, (struct single){.number = ROUNDS}).size, SMALL);
}

static void
a_name_too_long_to_be_remembered_is_whole_each_time(void **state)
{
	struct wish w = {.n = 1, .page = page_new()};
	char name[STREAM_MAX_NAME + 1];
	int i;

	snprintf(name, sizeof(name), "%0*d", STREAM_MAX_NAME, 7);
	fixture_fill(*state, name, 1, SMALL);
	for (i = 0; i < 2; i++) {
		assert_int_equal(
		    fixture_run(*state, TXN_READ, read_all, &w), ERR_OK);
		assert_true(slice_is(page_entry(w.page, 0)->stream, name));
	}
	page_free(&w.page);
}

#define FILLED(test) \
	cmocka_unit_test_setup_teardown(test, fill_store, fixture_env_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(pages_of_any_size_show_each_event),
	    FILLED(readers_at_different_places_get_their_own_events),
	    FILLED(a_copy_takes_no_call_on_a_table),
	    FILLED(an_erasure_ends_the_copies),
	    FILLED(so_does_a_step_of_one_that_leaves_no_record),
	    FILLED(so_does_scavenging),
	    FILLED(another_store_has_its_own_events_and_names),
	    FILLED(an_event_that_is_not_committed_is_not_copied),
	    FIXTURE_TEST(a_name_too_long_to_be_remembered_is_whole_each_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
