/* Write sets, and transactions that propose theirs to a cluster. */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/events.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "store/maintenance/scavenge.h"
#include "tests/unit/fixtures/model.h"

#define TERM        3
#define VALUE_BYTES 65536 /* no row here has more */

/* In place of the agent. */
struct fake_cluster {
	enum err outcome;     /* of the next proposal; the others succeed */
	struct env *failing;  /* its next call fails, after a commit */
	unsigned int calls;   /* how often */
	struct log_point was; /* what the last proposal was based on */
	struct buf rows;      /* all that were committed */
};

static enum err
propose(void *arg, struct txn_proposal *p)
{
	struct fake_cluster *c = arg;
	const enum err e = c->outcome;

	c->calls++;
	c->was = p->entry;
	c->outcome = ERR_OK;
	if (e != ERR_OK || p->rows.n == 0)
		return e;
	buf_add_slice(&c->rows, p->rows);
	p->entry = (struct log_point){p->entry.index + 1, TERM, 0};
	if (c->failing != NULL)
		env_set_fault(c->failing, 1, EIO);
	return ERR_OK;
}

static enum err
read_applied(struct txn *tx, void *point)
{
	return tbl_cluster_get_applied(tx, point);
}

static enum err
read_position(struct txn *tx, void *position)
{
	return tbl_cluster_get_position(tx, position);
}

static struct log_point
applied(struct fixture *f)
{
	struct log_point p;

	assert_int_equal(fixture_run(f, TXN_READ, read_applied, &p), ERR_OK);
	return p;
}

static enum err
apply(struct txn *tx, void *rows)
{
	return write_set_apply(tx, *(struct slice *)rows);
}

static enum err
apply_here(struct fixture *f, struct slice rows)
{
	return fixture_run(f, TXN_WRITE_LOCAL, apply, &rows);
}

/* Add all rows to a buf, but the blocks: each store cuts those for itself. */
static enum err
dump_rows(struct txn *tx, void *out)
{
	static char value[VALUE_BYTES];
	struct tbl_cursor c;
	enum err e = ERR_OK;
	enum table t;

	for (t = 0; t < TABLES && e == ERR_OK; t++) {
		if (t == TABLE_OPEN_SEGMENT)
			continue;
		c.value = tbl_dbt(value, sizeof(value));
		for (e = tbl_cursor_begin(&c, tx, t, slice_str(""));
		     e == ERR_OK; e = tbl_cursor_get(&c, DB_NEXT))
			write_set_put(
			    out, t, tbl_cursor_key(&c), tbl_cursor_value(&c));
		e = tbl_cursor_end(&c, e);
	}
	return e;
}

static bool
proceed(void *arg, const struct scavenge *so_far)
{
	(void)arg, (void)so_far;
	return true;
}

static void
write_and_scavenge(struct fixture *f)
{
	struct scavenge s = {.go_on = proceed};

	fixture_post(f, "kept-1", EXPECT_ANY, "abc");
	fixture_fill(f, "cut-1", 50, 5000);
	fixture_describe(f, "cut-1", "{\"$maxCount\": 2}");
	fixture_post(f, "gone-1", EXPECT_ANY, "def");
	fixture_delete(f, "gone-1", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_true(s.events >= 48 + 3 && s.ids >= 3);
}

static void
the_write_sets_make_equal_rows_in_another_store(void **state)
{
	struct buf original = {0}, copy = {0};
	struct fake_cluster c = {0};
	struct fixture *f = *state;

	txn_replicate(f->env, propose, &c);
	write_and_scavenge(f);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE_LOCAL, tbl_cluster_delete, NULL), ERR_OK);
	assert_int_equal(
	    fixture_run(f, TXN_READ, dump_rows, &original), ERR_OK);

	fixture_env_close(f);
	fixture_remove_dir(f);
	fixture_make_dir(f);
	assert_int_equal(fixture_env_open(f), ERR_OK);
	assert_int_equal(apply_here(f, buf_slice(&c.rows)), ERR_OK);
	assert_int_equal(fixture_run(f, TXN_READ, dump_rows, &copy), ERR_OK);
	assert_true(slice_eq(buf_slice(&copy), buf_slice(&original)));
	assert_string_equal(fixture_ids(f, "kept-1"), "abc");
	assert_int_equal(fixture_faults(f), 0);
	buf_fini(&original);
	buf_fini(&copy);
	buf_fini(&c.rows);
}

/* In place of an agent on a long link, whose applier never gets a turn. */
static enum err
propose_pipelined(void *arg, struct txn_proposal *p)
{
	struct fake_cluster *c = arg;

	p->commit_ms = 20;
	if (p->step == TXN_STEP_AWAIT || p->step == TXN_STEP_CONFIRM)
		return c->outcome;
	if (p->step == TXN_STEP_FETCH) {
		buf_add_slice(&p->pending, buf_slice(&c->rows));
	} else {
		assert_int_equal(p->entry.index, c->was.index);
		buf_add_slice(&c->rows, p->rows);
		c->was.index += p->rows.n > 0;
	}
	p->entry = c->was;
	return ERR_OK;
}

static enum err
return_error(struct txn *tx, void *e)
{
	(void)tx;
	return *(enum err *)e;
}

/* The first write learns that commits are slow. */
static void
start_pipeline(struct fixture *f, struct fake_cluster *c)
{
	enum err e = ERR_OK;

	txn_replicate(f->env, propose_pipelined, c);
	assert_int_equal(fixture_run(f, TXN_WRITE, return_error, &e), ERR_OK);
}

static void
pending_rows_are_seen_by_writes_and_not_by_reads(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;
	struct buf rows = {0};

	start_pipeline(f, &c);
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "ab").outcome, ERR_OK);
	assert_int_equal(
	    fixture_post(f, "s", 0, "x").outcome, ERR_WRONG_VERSION);
	assert_int_equal(fixture_post(f, "s", 1, "c").outcome, ERR_OK);
	assert_int_equal(fixture_post(f, "s", EXPECT_ANY, "c").outcome, ERR_OK);
	assert_int_equal(fixture_run(f, TXN_READ, dump_rows, &rows), ERR_OK);
	assert_int_equal(rows.n, 0);
	assert_int_equal(apply_here(f, buf_slice(&c.rows)), ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "abc");
	assert_int_equal(fixture_faults(f), 0);
	buf_fini(&c.rows);
}

static void
no_answer_rests_on_pending_rows_that_are_lost(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;
	enum err e = ERR_TAKEN;

	start_pipeline(f, &c);
	fixture_post(f, "s", EXPECT_ANY, "ab");
	assert_int_equal(fixture_run(f, TXN_WRITE, return_error, &e), e);
	c.outcome = ERR_NOT_ACKED;
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, return_error, &e), ERR_NOT_MASTER);
	assert_int_equal(fixture_post(f, "s", 0, "x").outcome, ERR_NOT_ACKED);
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "ab").outcome, ERR_NOT_ACKED);
	buf_fini(&c.rows);
}

static enum err
change_pending_rows(struct txn *tx, void *unused)
{
	const struct slice a = slice_str("a"), b = slice_str("b");
	char first;
	struct tbl_value v = {.value = &first, .size = 1};
	uint64_t n;

	(void)unused;
	assert_int_equal(tbl_insert(tx, TABLE_GROUPS, a, b), ERR_TAKEN);
	assert_int_equal(tbl_get_any(tx, TABLE_GROUPS, a, &v), ERR_TOO_LARGE);
	assert_int_equal(v.n, 3);
	v.is_head = true;
	assert_int_equal(tbl_get(tx, TABLE_GROUPS, a, &v), ERR_OK);
	assert_int_equal(first, 'n');
	assert_int_equal(tbl_insert(tx, TABLE_INDEXES, a, b), ERR_OK);
	assert_int_equal(tbl_count(tx, TABLE_INDEXES, a, &n), ERR_OK);
	assert_int_equal(n, 1);
	assert_int_equal(tbl_delete(tx, TABLE_GROUPS, a), ERR_OK);
	assert_int_equal(tbl_get(tx, TABLE_GROUPS, a, &v), ERR_NO_EVENT);
	return ERR_OK;
}

static void
every_call_on_a_table_sees_pending_rows(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;

	start_pipeline(f, &c);
	write_set_put(
	    &c.rows, TABLE_GROUPS, slice_str("a"), slice_str("older"));
	write_set_put(&c.rows, TABLE_GROUPS, slice_str("a"), slice_str("new"));
	c.was.index++;
	assert_int_equal(
	    fixture_run(f, TXN_WRITE, change_pending_rows, NULL), ERR_OK);
	buf_fini(&c.rows);
}

static void
a_large_write_with_nothing_pending_commits_itself(void **state)
{
	struct buf rows = {0}, found = {0};
	static const char value[VALUE_BYTES];
	struct fake_cluster c = {0};
	struct fixture *f = *state;
	struct slice all;
	size_t small;
	char key;

	write_set_put(&rows, TABLE_STREAMS, slice_str("a"), slice_str("1"));
	small = rows.n;
	for (key = 'a'; key <= 'z'; key++) /* more than an overlay takes */
		write_set_put(&rows, TABLE_GROUPS, slice(&key, 1),
		    slice(value, sizeof(value)));
	all = buf_slice(&rows);
	start_pipeline(f, &c);
	assert_int_equal(fixture_run(f, TXN_WRITE, apply, &all), ERR_OK);
	assert_int_equal(applied(f).index, 1);
	assert_int_equal(fixture_run(f, TXN_READ, dump_rows, &found), ERR_OK);
	assert_true(found.n > all.n);
	assert_memory_equal(found.p, all.p, small);
	assert_memory_equal(
	    found.p + found.n - (all.n - small), all.p + small, all.n - small);
	buf_fini(&rows);
	buf_fini(&found);
	buf_fini(&c.rows);
}

static void
rows_come_back_in_their_order(void **state)
{
	struct written_row row;
	struct buf b = {0};
	struct slice rest;

	(void)state;
	write_set_put(&b, TABLE_GROUPS, slice_str("k"), slice_str("value"));
	write_set_delete(&b, TABLE_INDEXES, slice_str("other"));
	rest = buf_slice(&b);
	assert_true(write_set_next(&rest, &row));
	assert_true(row.table == TABLE_GROUPS && !row.is_delete);
	assert_true(slice_is(row.key, "k") && slice_is(row.value, "value"));
	assert_true(write_set_next(&rest, &row));
	assert_true(row.table == TABLE_INDEXES && row.is_delete);
	assert_true(slice_is(row.key, "other"));
	assert_false(write_set_next(&rest, &row));
	assert_int_equal(rest.n, 0);
	buf_fini(&b);
}

static void
a_malformed_set_writes_nothing(void **state)
{
	struct buf b = {0}, rows = {0};
	struct fixture *f = *state;
	size_t first, n;

	write_set_put(&b, TABLE_GROUPS, slice_str("a"), slice_str("1"));
	first = b.n;
	write_set_put(&b, TABLE_GROUPS, slice_str("b"), slice_str("2"));
	for (n = first + 1; n < b.n; n++)
		assert_int_equal(apply_here(f, slice(b.p, n)), ERR_CORRUPT);
	b.p[first] = WRITE_SET_TABLES;
	assert_int_equal(apply_here(f, buf_slice(&b)), ERR_CORRUPT);
	b.p[first] = TABLE_GROUPS;
	memset(b.p + first + 2, 0xff, 8); /* both lengths */
	assert_int_equal(apply_here(f, buf_slice(&b)), ERR_CORRUPT);
	assert_int_equal(fixture_run(f, TXN_READ, dump_rows, &rows), ERR_OK);
	assert_int_equal(rows.n, 0);
	buf_fini(&b);
}

static void
deleting_a_row_that_is_not_there_is_no_error(void **state)
{
	struct buf b = {0};

	write_set_delete(&b, TABLE_GROUPS, slice_str("a"));
	assert_int_equal(apply_here(*state, buf_slice(&b)), ERR_OK);
	buf_fini(&b);
}

static void
the_tables_record_each_entry_and_base_the_next_on_it(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;

	txn_replicate(f->env, propose, &c);
	assert_int_equal(fixture_post(f, "s", EXPECT_ANY, "a").outcome, ERR_OK);
	assert_int_equal(c.was.index, 0);
	assert_int_equal(fixture_post(f, "s", EXPECT_ANY, "b").outcome, ERR_OK);
	assert_int_equal(c.was.index, 1);
	assert_int_equal(applied(f).index, 2);
	assert_int_equal(applied(f).term, TERM);
	buf_fini(&c.rows);
}

static void
the_tables_record_the_position_behind_an_entry(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;
	uint64_t position;

	txn_replicate(f->env, propose, &c);
	fixture_post(f, "s", EXPECT_ANY, "abc");
	assert_int_equal(
	    fixture_run(f, TXN_READ, read_position, &position), ERR_OK);
	assert_int_equal(position, 3);
	buf_fini(&c.rows);
}

static void
a_write_that_is_refused_or_in_doubt_leaves_no_row(void **state)
{
	static const enum err outcomes[] = {ERR_NOT_MASTER, ERR_NOT_ACKED};
	struct fake_cluster c = {0};
	struct fixture *f = *state;
	struct buf rows = {0};
	size_t i;

	txn_replicate(f->env, propose, &c);
	for (i = 0; i < ARRAY_SIZE(outcomes); i++) {
		c.outcome = outcomes[i];
		assert_int_equal(
		    fixture_post(f, "s", EXPECT_ANY, "a").outcome, outcomes[i]);
	}
	assert_int_equal(c.calls, ARRAY_SIZE(outcomes));
	assert_int_equal(fixture_run(f, TXN_READ, dump_rows, &rows), ERR_OK);
	assert_int_equal(rows.n, 0);
}

static void
a_write_on_tables_that_lag_runs_again(void **state)
{
	struct fake_cluster c = {.outcome = ERR_DEADLOCK};
	struct fixture *f = *state;

	txn_replicate(f->env, propose, &c);
	assert_int_equal(fixture_post(f, "s", EXPECT_ANY, "a").outcome, ERR_OK);
	assert_int_equal(c.calls, 2);
	assert_string_equal(fixture_ids(f, "s"), "a");
	buf_fini(&c.rows);
}

static void
a_failure_after_the_clusters_commit_leaves_the_write_in_doubt(void **state)
{
	struct fixture *f = *state;
	struct fake_cluster c = {.failing = f->env};

	txn_replicate(f->env, propose, &c);
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "a").outcome, ERR_NOT_ACKED);
	assert_int_equal(applied(f).index, 0);
	assert_string_equal(fixture_ids(f, "s"), "");
	buf_fini(&c.rows);
}

static void
a_retry_adds_no_entry_and_still_needs_the_cluster(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;

	txn_replicate(f->env, propose, &c);
	fixture_post(f, "s", EXPECT_ANY, "a");
	assert_int_equal(fixture_post(f, "s", EXPECT_ANY, "a").outcome, ERR_OK);
	assert_int_equal(applied(f).index, 1);
	c.outcome = ERR_NOT_MASTER;
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "a").outcome, ERR_NOT_MASTER);
	buf_fini(&c.rows);
}

static void
reads_and_local_writes_are_not_proposed(void **state)
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;
	struct buf b = {0};

	txn_replicate(f->env, propose, &c);
	write_set_put(&b, TABLE_GROUPS, slice_str("a"), slice_str("1"));
	assert_int_equal(apply_here(f, buf_slice(&b)), ERR_OK);
	assert_int_equal(applied(f).index, 0);
	assert_int_equal(c.calls, 0);
	buf_fini(&b);
}

/* Returns the write sets of a body, and leaves a new store in *state. */
static struct buf
record_for_replica(void **state, struct model *m,
    void (*write)(struct fixture *, struct model *))
{
	struct fake_cluster c = {0};
	struct fixture *f = *state;

	txn_replicate(f->env, propose, &c);
	write(f, m);
	fixture_env_teardown(state);
	assert_int_equal(fixture_env_setup(state), 0);
	return c.rows;
}

static void
write_two_streams(struct fixture *f, struct model *m)
{
	model_commit_append(f, m, (struct model_batch){1, 20, 300});
	model_commit_append(f, m, (struct model_batch){2, 5, 300});
	model_commit_append(f, m, (struct model_batch){1, 20, 300});
}

/* Release 0.4 writes a move's events in another order than their positions. */
static void
the_order_of_new_events_ids_and_names_does_not_matter(void **state)
{
	static struct model m;
	struct buf sets = record_for_replica(state, &m, write_two_streams),
		   reversed = {0};
	struct slice rest = buf_slice(&sets);
	struct written_row rows[200];
	size_t n = 0;

	while (n < ARRAY_SIZE(rows) && write_set_next(&rest, &rows[n]))
		n++;
	while (n-- > 0)
		write_set_put(
		    &reversed, rows[n].table, rows[n].key, rows[n].value);
	assert_int_equal(apply_here(*state, buf_slice(&reversed)), ERR_OK);
	model_expect(*state, &m);
	buf_fini(&reversed);
	buf_fini(&sets);
}

static void
a_set_that_is_applied_again_adds_nothing(void **state)
{
	static struct model m;
	struct buf sets = record_for_replica(state, &m, write_two_streams);

	assert_int_equal(apply_here(*state, buf_slice(&sets)), ERR_OK);
	assert_int_equal(apply_here(*state, buf_slice(&sets)), ERR_OK);
	model_expect(*state, &m);
	buf_fini(&sets);
}

static enum err
start_again(struct txn *tx, struct model *m, void *unused)
{
	enum err e = ERR_OK;

	(void)unused;
	while (m->end > 0 && e == ERR_OK)
		e = model_change(tx, m, --m->end, MODEL_REMOVED);
	return e == ERR_OK ? model_append(tx, m, (struct model_batch){2, 9, 10})
			   : e;
}

static void
write_and_start_again(struct fixture *f, struct model *m)
{
	write_two_streams(f, m);
	assert_int_equal(model_run(f, m, start_again, NULL), ERR_OK);
	write_two_streams(f, m);
}

static void
a_replica_starts_again_at_position_0_as_its_master_did(void **state)
{
	static struct model m;
	struct buf sets = record_for_replica(state, &m, write_and_start_again);

	assert_int_equal(apply_here(*state, buf_slice(&sets)), ERR_OK);
	model_expect(*state, &m);
	buf_fini(&sets);
}

static enum err
compare_pending(struct txn *tx, struct model *m, void *unused)
{
	(void)unused;
	return model_compare(tx, m);
}

static void
pipelined_writes_see_pending_events_and_leave_the_tables_alone(void **state)
{
	static struct model m, committed;
	struct fake_cluster c = {0};
	struct fixture *f = *state;

	write_two_streams(f, &m);
	model_reclaim(f, RECLAIM_FULL_SEGMENT, 1);
	committed = m;
	start_pipeline(f, &c);
	write_and_start_again(f, &m);
	model_commit_change(f, &m, 3, 12, MODEL_ERASED);
	assert_int_equal(model_run(f, &m, compare_pending, NULL), ERR_OK);
	model_expect(f, &committed);
	assert_int_equal(apply_here(f, buf_slice(&c.rows)), ERR_OK);
	model_expect(f, &m);
	buf_fini(&c.rows);
}

static enum err
find_gap(struct txn *tx, void *gap)
{
	return tbl_events_find_gap(tx, 1, 4, gap);
}

static void
a_gap_is_the_row_of_its_last_number(void **state)
{
	const struct slice key = slice("\1\5", 2);
	struct events_gap gap;
	struct buf b = {0};

	write_set_put(&b, WRITE_SET_EVENTS, key, slice_str("\3"));
	assert_int_equal(apply_here(*state, buf_slice(&b)), ERR_OK);
	assert_int_equal(fixture_run(*state, TXN_READ, find_gap, &gap), ERR_OK);
	assert_true(gap.from == 3 && gap.to == 5);
	write_set_delete(&b, WRITE_SET_EVENTS, key);
	assert_int_equal(apply_here(*state, buf_slice(&b)), ERR_OK);
	assert_int_equal(
	    fixture_run(*state, TXN_READ, find_gap, &gap), ERR_NO_EVENT);
	buf_fini(&b);
}

static void
an_event_that_cannot_be_placed_is_refused(void **state)
{
	static const struct model_event wrong[] = {
	    {.position = 1,
		.stream_id = 1,
		.number = 7}, /* a position in use */
	    {.position = 9, .stream_id = 1, .number = 1}, /* a number in use */
	    {.position = 9, .stream_id = 2}, /* a stream without a name */
	};
	unsigned char key[EVENT_KEY_MOST];
	struct buf b = {0}, bytes = {0};
	const struct model_event *ev;
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 3, 10});
	for (ev = wrong; ev < wrong + ARRAY_SIZE(wrong); ev++) {
		buf_reset(&b);
		write_set_put(&b, WRITE_SET_EVENTS,
		    slice(key, event_key_put(key, ev->stream_id, ev->number)),
		    model_record(ev, &bytes).event);
		assert_int_not_equal(apply_here(*state, buf_slice(&b)), ERR_OK);
	}
	model_expect(*state, &m);
	buf_fini(&bytes);
	buf_fini(&b);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(the_write_sets_make_equal_rows_in_another_store),
	    cmocka_unit_test(rows_come_back_in_their_order),
	    FIXTURE_TEST(a_malformed_set_writes_nothing),
	    FIXTURE_TEST(deleting_a_row_that_is_not_there_is_no_error),
	    FIXTURE_TEST(the_tables_record_each_entry_and_base_the_next_on_it),
	    FIXTURE_TEST(a_write_that_is_refused_or_in_doubt_leaves_no_row),
	    FIXTURE_TEST(a_write_on_tables_that_lag_runs_again),
	    FIXTURE_TEST(
		a_failure_after_the_clusters_commit_leaves_the_write_in_doubt),
	    FIXTURE_TEST(a_retry_adds_no_entry_and_still_needs_the_cluster),
	    FIXTURE_TEST(reads_and_local_writes_are_not_proposed),
	    FIXTURE_TEST(pending_rows_are_seen_by_writes_and_not_by_reads),
	    FIXTURE_TEST(no_answer_rests_on_pending_rows_that_are_lost),
	    FIXTURE_TEST(every_call_on_a_table_sees_pending_rows),
	    FIXTURE_TEST(a_large_write_with_nothing_pending_commits_itself),
	    FIXTURE_TEST(the_tables_record_the_position_behind_an_entry),
	    FIXTURE_TEST(the_order_of_new_events_ids_and_names_does_not_matter),
	    FIXTURE_TEST(a_set_that_is_applied_again_adds_nothing),
	    FIXTURE_TEST(
		a_replica_starts_again_at_position_0_as_its_master_did),
	    FIXTURE_TEST(
		pipelined_writes_see_pending_events_and_leave_the_tables_alone),
	    FIXTURE_TEST(a_gap_is_the_row_of_its_last_number),
	    FIXTURE_TEST(an_event_that_cannot_be_placed_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
