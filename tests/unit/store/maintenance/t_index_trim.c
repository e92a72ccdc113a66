/*
 * t_index_trim - the blocks that indexes lose after a scavenge, and the queue
 * that spares a large store the scan.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/identity.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/write_set.h"
#include "store/index/cursor.h"
#include "store/maintenance/erasure/index_sweep.h"
#include "store/maintenance/index_trim.h"
#include "store/maintenance/scavenge.h"
#include "store/write/erasure.h"
#include "tests/unit/fixtures/store.h"

/* Each is in $et-t and $tag-x. */
static void
put_events(struct fixture *f, const char *stream, int n)
{
	struct event ev = {.type = slice_str("t"),
	    .data = slice_str("{}"),
	    .metadata = slice_str("{\"$tags\":\"x\"}")};

	while (n-- > 0) {
		guid_random(&ev.id);
		assert_int_equal(fixture_put(f, stream, &ev).outcome, ERR_OK);
	}
}

static bool
always(void *arg)
{
	(void)arg;
	return true;
}

static void
expire(struct fixture *f, const char *stream)
{
	struct scavenge s = {.go_on = NULL};

	fixture_describe(f, stream, "{\"$tb\":1000000}");
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
}

static void
expire_and_trim(struct fixture *f, const char *stream)
{
	expire(f, stream);
	assert_int_equal(index_trim_run(f->env, true, always, NULL), ERR_OK);
	assert_int_equal(index_sweep_run(f->env, always, NULL), ERR_OK);
	assert_int_equal(fixture_faults(f), 0);
}

static struct index_key
key_of(const char *index)
{
	struct index_name name = {.rule = 0};
	struct index_key key;

	assert_true(index_name_parse(slice_str(index), &name));
	index_key_make(&key, &name);
	return key;
}

static void
add_number(struct fixture *f, int64_t number)
{
	const size_t n = strlen(f->ids);

	snprintf(f->ids + n, sizeof(f->ids) - n, "%s%" PRId64, n > 0 ? " " : "",
	    number);
}

struct listing {
	struct fixture *f;
	struct index_key key;
};

static enum err
list_block(void *arg, const struct index_key *k, const struct index_block *b)
{
	const struct listing *l = arg;

	if (index_key_order(k, &l->key) == 0)
		add_number(l->f, (int64_t)b->number);
	return ERR_OK;
}

static enum err
list_blocks(struct txn *tx, void *listing)
{
	return tbl_indexes_each(
	    tx, &(struct tbl_indexes_walk){.each = list_block, .arg = listing});
}

/* The numbers of the blocks that are stored. */
static const char *
blocks(struct fixture *f, const char *index)
{
	struct listing l = {f, key_of(index)};

	f->ids[0] = '\0';
	assert_int_equal(fixture_run(f, TXN_READ, list_blocks, &l), ERR_OK);
	return f->ids;
}

/* The numbers on one page, which may pass over four blocks. */
static const char *
numbers(struct fixture *f, const char *index, bool is_back)
{
	struct source s = {.name = slice_str(index)};
	struct source_walk walk = {.from = is_back ? -1 : 0,
	    .n = 20,
	    .is_back = is_back,
	    .max_hidden = 4 * INDEX_BLOCK};
	struct page *pg = page_new();
	size_t i;

	assert_int_equal(fixture_walk(f, &s, &walk, pg), ERR_OK);
	f->ids[0] = '\0';
	for (i = 0; i < page_count(pg); i++)
		add_number(f, page_entry(pg, i)->event.number);
	page_free(&pg);
	return f->ids;
}

/* Entry 640, in block 10, and entry 1281, in block 20, are those of a-kept. */
static void
fill(struct fixture *f, const char *stream)
{
	put_events(f, stream, 10 * INDEX_BLOCK);
	put_events(f, "a-kept", 1);
	put_events(f, stream, 10 * INDEX_BLOCK);
	put_events(f, "a-kept", 1);
}

static void
one_block_stands_for_each_run_of_scavenged_events(void **state)
{
	fill(*state, "a-1");
	expire_and_trim(*state, "a-1");
	assert_string_equal(blocks(*state, "$ce-a"), "0 10 11 19 20");
	assert_string_equal(blocks(*state, "$et-t"), "0 10 11 19 20");
	assert_string_equal(blocks(*state, "$tag-x"), "0 10 11 19 20");
	expire_and_trim(*state, "a-kept");
	assert_string_equal(blocks(*state, "$ce-a"), "0 19 20");
}

static void
a_page_jumps_over_the_gaps_and_numbers_go_on(void **state)
{
	fill(*state, "a-1");
	expire_and_trim(*state, "a-1");
	put_events(*state, "a-kept", 1);
	assert_string_equal(numbers(*state, "$ce-a", false), "640 1281 1282");
	assert_string_equal(numbers(*state, "$tag-x", true), "640 1281 1282");
}

static void
a_deletion_and_a_link_keep_their_blocks(void **state)
{
	struct fixture *f = *state;

	put_events(f, "a-1", 3 * INDEX_BLOCK);
	fixture_delete(f, "a-2", APPEND_HARD_DELETE, EXPECT_ANY);
	put_events(f, "a-1", 3 * INDEX_BLOCK);
	fixture_put_link(f, "a-links", "0@a-1");
	put_events(f, "a-1", 4 * INDEX_BLOCK);
	expire_and_trim(f, "a-1");
	assert_string_equal(blocks(f, "$ce-a"), "0 3 4 6 7 9 10");
}

/* The cursor has block 5 in hand when that and its neighbours go. */
static enum err
walk_while_dropping(struct txn *tx, void *unused)
{
	struct index_cursor c = {.tx = tx, .key = key_of("$ce-a")};
	uint64_t block;

	(void)unused;
	assert_int_equal(index_cursor_open(&c), ERR_OK);
	assert_int_equal(index_cursor_seek(&c, 5 * INDEX_BLOCK + 1), ERR_OK);
	for (block = 0; block < 10; block++)
		assert_int_equal(tbl_indexes_drop(tx, &c.key, block), ERR_OK);
	assert_int_equal(index_cursor_seek(&c, 5 * INDEX_BLOCK), ERR_OK);
	assert_false(c.is_done);
	assert_int_equal(index_cursor_number(&c), 640);
	return ERR_OK;
}

static void
a_cursor_does_not_take_a_dropped_block_for_the_end(void **state)
{
	fill(*state, "a-1");
	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, walk_while_dropping, NULL), ERR_OK);
}

static void
a_scavenged_tag_is_retired_without_a_scan(void **state)
{
	struct fixture *f = *state;

	put_events(f, "a-1", 2);
	expire(f, "a-1");
	assert_int_equal(index_sweep_run(f->env, always, NULL), ERR_OK);
	assert_string_equal(blocks(f, "$tag-x"), "");
}

static void
an_erased_tag_is_retired_without_a_scan(void **state)
{
	struct fixture *f = *state;
	struct erasure er = {.items = {{.stream = slice_str("a-1")}}, .n = 1};
	struct append a = {.kind = APPEND_EMPTY,
	    .stream = slice_str(ERASURE_STREAM),
	    .expected = EXPECT_ANY,
	    .who = identity_server()};

	put_events(f, "a-1", 1);
	assert_int_equal(
	    fixture_change(f, &(struct change){.appends = &a, .erasure = &er}),
	    ERR_OK);
	assert_int_equal(index_sweep_run(f->env, always, NULL), ERR_OK);
	assert_string_equal(blocks(f, "$tag-x"), "");
}

/* A txn_propose_f that collects the write sets. */
static enum err
collect_rows(void *rows, struct txn_proposal *p)
{
	buf_add_slice(rows, p->rows);
	p->entry.index += p->rows.n > 0;
	return ERR_OK;
}

static enum err
apply_rows(struct txn *tx, void *rows)
{
	return write_set_apply(tx, buf_slice(rows));
}

/* To release 0.4, a row without its index's name means nothing. */
static void
replicate(struct fixture *replica, struct buf *rows, bool is_old)
{
	struct slice rest = buf_slice(rows);
	struct written_row row;
	struct buf known = {0};

	while (write_set_next(&rest, &row))
		if (is_old && row.table == TABLE_INDEXES &&
		    slice_begins(row.key, slice("\0\174", 2)))
			continue;
		else if (row.is_delete)
			write_set_delete(&known, row.table, row.key);
		else
			write_set_put(&known, row.table, row.key, row.value);
	assert_int_equal(
	    fixture_run(replica, TXN_WRITE_LOCAL, apply_rows, &known), ERR_OK);
	assert_int_equal(fixture_faults(replica), 0);
	buf_fini(&known);
	buf_reset(rows);
}

static void
a_replica_that_missed_a_retirement_gets_no_hole(void **state)
{
	struct fixture *f = *state;
	struct buf rows = {0};
	void *replica;

	assert_int_equal(fixture_env_setup(&replica), 0);
	txn_replicate(f->env, collect_rows, &rows);
	put_events(f, "a-1", 200);
	expire_and_trim(f, "a-1");
	fill(f, "a-2");
	expire_and_trim(f, "a-2");
	replicate(replica, &rows, true);
	assert_string_equal(blocks(replica, "$tag-x"), "0 1 2 3 13 14 22 23");
	expire_and_trim(f, "a-kept");
	put_events(f, "a-3", 1);
	replicate(replica, &rows, false);
	assert_string_equal(numbers(replica, "$tag-x", false), "1482");
	buf_fini(&rows);
	fixture_env_teardown(&replica);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(one_block_stands_for_each_run_of_scavenged_events),
	    FIXTURE_TEST(a_page_jumps_over_the_gaps_and_numbers_go_on),
	    FIXTURE_TEST(a_deletion_and_a_link_keep_their_blocks),
	    FIXTURE_TEST(a_cursor_does_not_take_a_dropped_block_for_the_end),
	    FIXTURE_TEST(a_scavenged_tag_is_retired_without_a_scan),
	    FIXTURE_TEST(an_erased_tag_is_retired_without_a_scan),
	    FIXTURE_TEST(a_replica_that_missed_a_retirement_gets_no_hole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
