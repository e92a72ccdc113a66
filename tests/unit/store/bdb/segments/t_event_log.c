/* Events by position, while they are in the open segment. */
#include "config.h"

#include <errno.h>

#include "lib/logging/log.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/open_segment.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/model.h"

#ifdef __SANITIZE_THREAD__
#define LARGEST_EVENT ((size_t)2 << 20) /* the real one would take minutes */
#else
#define LARGEST_EVENT ((size_t)64 << 20)
#endif

struct shape {
	unsigned int blocks, tail_rows;
};

static enum err
count_rows(struct txn *tx, void *arg)
{
	struct shape *shape = arg;
	struct open_row row;
	uint64_t from = 0;

	for (; tbl_open_segment_find(tx, from, &row, NULL) == ERR_OK;
	     from = row.last + 1) {
		assert_int_equal(row.first, from);
		++*(row.tail_bytes == 0 ? &shape->blocks : &shape->tail_rows);
	}
	return ERR_OK;
}

static void
expect_shape(struct fixture *f, struct shape expected)
{
	struct shape found = {0};

	assert_int_equal(fixture_run(f, TXN_READ, count_rows, &found), ERR_OK);
	assert_int_equal(found.blocks, expected.blocks);
	assert_int_equal(found.tail_rows, expected.tail_rows);
}

/* Four rows; a fifth as long fills the block. */
static void
write_tail(struct fixture *f, struct model *m)
{
	uint64_t stream_id;

	for (stream_id = 1; stream_id <= 4; stream_id++)
		model_commit_append(
		    f, m, (struct model_batch){stream_id, 2, BLOCK_BYTES / 10});
}

static void
an_empty_log_has_no_event(void **state)
{
	static struct model m;

	model_expect(*state, &m);
}

static void
the_write_that_fills_the_tail_packs_it(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	expect_shape(*state, (struct shape){.tail_rows = 4});
	model_expect(*state, &m);
	model_commit_append(
	    *state, &m, (struct model_batch){1, 23, BLOCK_BYTES / 10});
	expect_shape(*state, (struct shape){.blocks = 1, .tail_rows = 1});
	model_expect(*state, &m);
}

static enum err
append_in_turn(struct txn *tx, struct model *m, void *streams)
{
	struct model_batch b = {.n = 1, .size = BLOCK_RUN_BYTES / 2};
	enum err e = ERR_OK;

	while (e == ERR_OK && m->end < 4) {
		b.stream_id = 1 + m->end % *(uint64_t *)streams;
		e = model_append(tx, m, b);
	}
	return e;
}

static void
events_of_different_streams_get_short_blocks(void **state)
{
	static struct model m;

	assert_int_equal(
	    model_run(*state, &m, append_in_turn, &(uint64_t){2}), ERR_OK);
	expect_shape(*state, (struct shape){.blocks = (unsigned int)m.end});
	model_expect(*state, &m);
}

static void
a_run_of_one_stream_gets_long_blocks(void **state)
{
	static struct model m;

	assert_int_equal(
	    model_run(*state, &m, append_in_turn, &(uint64_t){1}), ERR_OK);
	expect_shape(*state, (struct shape){.blocks = 2});
	model_expect(*state, &m);
}

static void
the_largest_event_has_a_block_of_its_own(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	model_commit_append(
	    *state, &m, (struct model_batch){1, 1, LARGEST_EVENT});
	model_commit_append(*state, &m, (struct model_batch){1, 1, 10});
	expect_shape(*state, (struct shape){.blocks = 2, .tail_rows = 1});
	assert_int_equal(
	    model_reclaim(*state, RECLAIM_FULL_SEGMENT, 1 << 20), 1);
	model_expect(*state, &m);
}

/* Read the first event, and give the key of its block. */
static enum err
read_first_block(struct txn *tx, void *key)
{
	struct stored_block b = {0};
	struct block_record r;

	assert_int_equal(event_log_get(tx, 0, &r), ERR_OK);
	assert_int_equal(block_reader_find(tx, 0, &b), ERR_OK);
	*(struct block_key *)key = b.key;
	block_reader_release(&b);
	buf_fini(&b.bytes);
	return ERR_OK;
}

static bool
is_cached(const struct block_key *key)
{
	struct cached_block *cached = block_cache_find(key);
	const bool is_found = cached != NULL;

	block_cache_release(&cached);
	return is_found;
}

static void
a_cached_block_follows_its_segment_when_that_closes(void **state)
{
	static struct model m;
	struct block_key open, closed;

	model_commit_append(*state, &m, (struct model_batch){1, 28, 900});
	assert_int_equal(
	    fixture_run(*state, TXN_READ, read_first_block, &open), ERR_OK);
	assert_true(is_cached(&open));
	assert_int_equal(model_reclaim(*state, RECLAIM_FULL_SEGMENT, 1), 1);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, read_first_block, &closed), ERR_OK);
	assert_true(is_cached(&closed));
	assert_false(is_cached(&open));
}

static void
positions_without_an_event_are_passed_over(void **state)
{
	static struct model m = {.end = 100};

	write_tail(*state, &m);
	m.end += 500;
	write_tail(*state, &m);
	m.end += 500;
	model_expect(*state, &m);
}

static void
removed_and_erased_events_are_read_as_such(void **state)
{
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 100, 500});
	model_commit_change(*state, &m, 0, 45, MODEL_REMOVED);
	model_commit_change(*state, &m, 50, 70, MODEL_ERASED);
	model_commit_change(*state, &m, 60, 61, MODEL_REMOVED);
	model_commit_change(*state, &m, 99, 100, MODEL_REMOVED);
	model_expect(*state, &m);
}

static enum err
write_and_compare(struct txn *tx, struct model *m, void *outcome)
{
	assert_int_equal(
	    model_append(tx, m, (struct model_batch){1, 3, 10}), ERR_OK);
	model_compare(tx, m);
	assert_int_equal(
	    model_append(tx, m, (struct model_batch){2, 40, 900}), ERR_OK);
	assert_int_equal(model_change(tx, m, m->end - 1, MODEL_ERASED), ERR_OK);
	assert_int_equal(model_change(tx, m, 0, MODEL_REMOVED), ERR_OK);
	model_compare(tx, m);
	return *(enum err *)outcome;
}

static void
a_write_reads_its_own_changes(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	assert_int_equal(
	    model_run(*state, &m, write_and_compare, &(enum err){ERR_OK}),
	    ERR_OK);
	model_expect(*state, &m);
}

/* Its blocks are in the cache, under the positions that the next write gets. */
static void
an_aborted_write_leaves_nothing_to_be_read(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	assert_int_equal(
	    model_run(*state, &m, write_and_compare, &(enum err){ERR_INVALID}),
	    ERR_INVALID);
	model_expect(*state, &m);
	model_commit_append(*state, &m, (struct model_batch){3, 3, 10});
	model_commit_append(*state, &m, (struct model_batch){4, 40, 900});
	model_expect(*state, &m);
}

/* A write that stops at its nth call, and lets another thread read. */
struct halt {
	struct fixture *f;
	struct model *committed;
	unsigned int nth;
	bool seals; /* else it fills the block */
};

static enum err
pack_until_halted(struct txn *tx, struct model *m, void *arg)
{
	const struct halt *h = arg;
	enum err e = model_append(
	    tx, m, (struct model_batch){1, !h->seals, BLOCK_BYTES});

	env_set_fault(tx->env, h->nth, EIO);
	if (e == ERR_OK)
		e = h->seals ? block_writer_seal(tx) : event_log_flush(tx);
	env_set_fault(tx->env, 0, 0);
	model_expect_meanwhile(h->f, h->committed);
	return e;
}

static void
a_reader_finds_every_event_at_each_step_of_packing(void **state)
{
	static struct model m;
	struct halt h = {.f = *state, .committed = &m};
	int seals;

	log_init("test", LOG_LEVEL_ERROR + 1);
	for (seals = 0; seals <= 1; seals++) {
		write_tail(*state, &m);
		h.seals = seals;
		for (h.nth = 1;
		     model_run(*state, &m, pack_until_halted, &h) != ERR_OK;
		     h.nth++)
			model_expect(*state, &m);
		assert_true(h.nth > 4);
	}
	expect_shape(*state, (struct shape){.blocks = 2});
}

/* Remove the events below a position, and append at position 0. */
static enum err
start_again(struct txn *tx, struct model *m, void *removed_end)
{
	enum err e = ERR_OK;

	for (m->end = 0; m->end < *(uint64_t *)removed_end && e == ERR_OK;
	     m->end++)
		e = model_change(tx, m, m->end, MODEL_REMOVED);
	m->end = 0;
	return e == ERR_OK
		   ? model_append(tx, m, (struct model_batch){5, 20, 700})
		   : e;
}

static void
positions_are_not_used_again_while_an_event_is_left(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	assert_int_equal(
	    model_run(*state, &m, start_again, &(uint64_t){0}), ERR_TAKEN);
	assert_int_equal(
	    model_run(*state, &m, start_again, &(uint64_t){m.end - 1}),
	    ERR_TAKEN);
	model_expect(*state, &m);
}

static void
a_write_that_removes_every_event_may_start_again_at_0(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	assert_int_equal(model_reclaim(*state, RECLAIM_EVERYTHING, 0), 1);
	write_tail(*state, &m);
	model_expect(*state, &m);
	assert_int_equal(
	    model_run(*state, &m, start_again, &(uint64_t){m.end}), ERR_OK);
	model_expect(*state, &m);
	assert_int_equal(model_reclaim(*state, RECLAIM_EVERYTHING, 0), 1);
	model_expect(*state, &m);
}

static enum err
read_past_damaged_removal(struct txn *tx, void *unused)
{
	struct block_record r;

	(void)unused;
	assert_int_equal(
	    tbl_put(tx, TABLE_SEGMENTS, slice("r\0\0", 3), slice("", 0)),
	    ERR_OK);
	assert_int_equal(event_log_get(tx, 0, &r), ERR_CORRUPT);
	return event_log_get(tx, 1, &r);
}

static void
a_damaged_removal_brings_no_other_event_back(void **state)
{
	static struct model m;

	write_tail(*state, &m);
	model_commit_change(*state, &m, 1, 2, MODEL_REMOVED);
	assert_int_not_equal(
	    fixture_run(*state, TXN_WRITE, read_past_damaged_removal, NULL),
	    ERR_OK);
}

static enum err
walk_past_endless_row(struct txn *tx, void *unused)
{
	struct buf bytes = {0}, records = {0};
	struct block_record r =
	    model_record(&(struct model_event){.stream_id = 1}, &bytes);
	struct open_row row = {.last = UINT64_MAX, .tail_bytes = 1};

	(void)unused;
	block_add(&records, &r);
	row.records = buf_slice(&records);
	assert_int_equal(tbl_open_segment_put(tx, &row), ERR_OK);
	buf_fini(&records);
	buf_fini(&bytes);
	return event_log_next(tx, 1, &r);
}

static void
a_row_that_claims_every_position_is_damage(void **state)
{
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, walk_past_endless_row, NULL),
	    ERR_CORRUPT);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(an_empty_log_has_no_event),
	    FIXTURE_TEST(the_write_that_fills_the_tail_packs_it),
	    FIXTURE_TEST(events_of_different_streams_get_short_blocks),
	    FIXTURE_TEST(a_run_of_one_stream_gets_long_blocks),
	    FIXTURE_TEST(the_largest_event_has_a_block_of_its_own),
	    FIXTURE_TEST(a_cached_block_follows_its_segment_when_that_closes),
	    FIXTURE_TEST(positions_without_an_event_are_passed_over),
	    FIXTURE_TEST(removed_and_erased_events_are_read_as_such),
	    FIXTURE_TEST(a_write_reads_its_own_changes),
	    FIXTURE_TEST(an_aborted_write_leaves_nothing_to_be_read),
	    FIXTURE_TEST(a_reader_finds_every_event_at_each_step_of_packing),
	    FIXTURE_TEST(positions_are_not_used_again_while_an_event_is_left),
	    FIXTURE_TEST(a_write_that_removes_every_event_may_start_again_at_0),
	    FIXTURE_TEST(a_damaged_removal_brings_no_other_event_back),
	    FIXTURE_TEST(a_row_that_claims_every_position_is_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
