/* Entries of a Raft log become rows, as when a node leaves its cluster. */
#include "config.h"

#include <stdlib.h>

#include "cluster-agent/membership/cluster_row.h"
#include "cluster-agent/raft/applier.h"
#include "cluster-agent/raft/consensus.h"
#include "cluster-agent/raft/members.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "store/bdb/tables/cluster.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/write_set.h"
#include "tests/unit/fixtures/store.h"

#define APPLIED 10 /* by the tables, at the start */
#define TERM    2
#define FIRST   CONSENSUS_FIRST_PART
#define LAST    CONSENSUS_LAST_PART

static struct raft_log *raft_log;

/* The tables of a new cluster that waits for two voters, and its log. */
static int
setup(void **state)
{
	Pb__StoreVersion origin = PB__STORE_VERSION__INIT;
	Pb__Cluster cluster = PB__CLUSTER__INIT;
	struct cluster_row row = {
	    .cluster = &cluster, .applied = {APPLIED, 1, 0}};
	struct fixture *f;

	if (fixture_env_setup(state) != 0)
		return -1;
	f = *state;
	cluster.id = 7;
	cluster.origin = &origin;
	cluster.voters_needed = 2;
	assert_int_equal(
	    fixture_run(f, TXN_WRITE_LOCAL, cluster_row_write, &row), ERR_OK);
	return raft_log_create(&raft_log, f->dir, APPLIED + 1) == ERR_OK ? 0
									 : -1;
}

static int
teardown(void **state)
{
	raft_log_close(&raft_log);
	return fixture_env_teardown(state);
}

#define LOG_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static void
add_entry(unsigned int type, struct slice data)
{
	assert_int_equal(
	    raft_log_append(raft_log, &(struct log_entry){TERM, type, data, 0}),
	    ERR_OK);
}

/*
 * A write set puts one row.  Its first part is a third of it, and so is a part
 * without flags.
 */
static void
add_sized_part(int flags, const char *key, size_t value_bytes)
{
	char *value = xcalloc(1, value_bytes);
	struct buf rows = {0}, part = {0};
	size_t from, to;

	write_set_put(
	    &rows, TABLE_INDEXES, slice_str(key), slice(value, value_bytes));
	from = flags & FIRST ? 0 : rows.n / 3 * (flags & LAST ? 2 : 1);
	to = flags & LAST ? rows.n : from + rows.n / 3;
	buf_add_char(&part, (char)flags);
	buf_add(&part, rows.p + from, to - from);
	add_entry(RAFT_COMMAND, buf_slice(&part));
	buf_fini(&part);
	buf_fini(&rows);
	free(value);
}

static void
add_part(int flags, const char *key)
{
	add_sized_part(flags, key, 10);
}

static void
add_voters(size_t n)
{
	Pb__ClusterMember m = PB__CLUSTER_MEMBER__INIT;
	struct raft_configuration all;
	struct raft_buffer raw;
	char listen[] = "h:1";

	raft_configuration_init(&all);
	m.listen = listen;
	m.is_voter = true;
	for (m.id = 1; m.id <= n; m.id++)
		raft_members_add(&all, &m);
	assert_int_equal(raft_configuration_encode(&all, &raw), 0);
	add_entry(RAFT_CHANGE, slice(raw.base, raw.len));
	raft_free(raw.base);
	raft_configuration_close(&all);
}

/* The keys are letters; those that have rows go to the fixture's ids. */
static enum err
list_keys(struct txn *tx, void *arg)
{
	char *out = arg, key, head;
	struct tbl_value v = {.value = &head, .size = 1, .is_head = true};

	for (key = 'a'; key <= 'z'; key++)
		if (tbl_get(tx, TABLE_INDEXES, slice(&key, 1), &v) == ERR_OK)
			*out++ = key;
	*out = '\0';
	return ERR_OK;
}

static void
expect_tables(struct fixture *f, const char *keys, uint64_t applied)
{
	struct cluster_row row = {0};

	assert_int_equal(fixture_run(f, TXN_READ, list_keys, f->ids), ERR_OK);
	assert_string_equal(f->ids, keys);
	assert_int_equal(
	    fixture_run(f, TXN_READ, cluster_row_read, &row), ERR_OK);
	assert_int_equal(row.applied.index, applied);
	assert_int_equal(row.applied.term, applied == APPLIED ? 1 : TERM);
	cluster_row_fini(&row);
}

static void
replay(struct fixture *f)
{
	assert_int_equal(
	    applier_replay(f->env, raft_log, raft_log_last(raft_log)), ERR_OK);
}

static enum err
delete_row(struct txn *tx, void *key)
{
	return tbl_delete(tx, TABLE_INDEXES, slice_str(key));
}

static void
each_entry_is_applied_once(void **state)
{
	struct fixture *f = *state;
	char key[] = "a";

	add_part(FIRST | LAST, "a");
	add_part(FIRST | LAST, "b");
	replay(f);
	expect_tables(f, "ab", 12);
	assert_int_equal(
	    fixture_run(f, TXN_WRITE_LOCAL, delete_row, key), ERR_OK);
	add_part(FIRST | LAST, "c");
	replay(f);
	expect_tables(f, "bc", 13);
}

static void
parts_are_applied_when_the_last_one_is_there(void **state)
{
	add_part(FIRST | LAST, "a");
	add_part(FIRST, "b");
	add_part(0, "b");
	replay(*state);
	expect_tables(*state, "a", 11);
	add_part(LAST, "b");
	replay(*state);
	expect_tables(*state, "ab", 14);
}

static void
parts_that_a_leader_abandoned_have_no_effect(void **state)
{
	add_part(FIRST, "a");
	add_part(0, "a");
	add_entry(RAFT_BARRIER, slice_str(""));
	replay(*state);
	expect_tables(*state, "", 13);
	add_part(FIRST, "b");
	add_part(FIRST | LAST, "c");
	replay(*state);
	expect_tables(*state, "c", 15);
}

static void
a_log_that_takes_several_transactions_is_applied_whole(void **state)
{
	static const char *const keys[] = {"a", "b", "c"};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(keys); i++) {
		add_sized_part(FIRST, keys[i], 700000);
		add_sized_part(0, keys[i], 700000);
		add_sized_part(LAST, keys[i], 700000);
	}
	replay(*state);
	expect_tables(*state, "abc", 19);
}

static void
the_tables_record_the_members_and_when_there_were_enough(void **state)
{
	static const struct {
		size_t voters;
		unsigned int needed;
	} steps[] = {{1, 2}, {2, 0}, {1, 0}};
	struct cluster_row row = {0};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(steps); i++) {
		add_voters(steps[i].voters);
		replay(*state);
		assert_int_equal(
		    fixture_run(*state, TXN_READ, cluster_row_read, &row),
		    ERR_OK);
		assert_int_equal(row.cluster->id, 7);
		assert_int_equal(row.cluster->n_members, steps[i].voters);
		assert_int_equal(row.cluster->members_index, APPLIED + 1 + i);
		assert_int_equal(row.cluster->voters_needed, steps[i].needed);
	}
	cluster_row_fini(&row);
}

static void
a_malformed_write_set_is_not_skipped(void **state)
{
	struct fixture *f = *state;

	add_entry(RAFT_COMMAND, slice_str("\3rows"));
	add_part(FIRST | LAST, "a");
	assert_int_equal(
	    applier_replay(f->env, raft_log, raft_log_last(raft_log)),
	    ERR_CORRUPT);
	expect_tables(f, "", APPLIED);
}

static void
malformed_members_are_not_skipped(void **state)
{
	struct fixture *f = *state;

	add_entry(RAFT_CHANGE, slice_str("members"));
	assert_int_equal(
	    applier_replay(f->env, raft_log, raft_log_last(raft_log)),
	    ERR_CORRUPT);
	expect_tables(f, "", APPLIED);
}

static enum err
find_applied(struct txn *tx, void *entry)
{
	return tbl_cluster_find_applied(tx, *(struct log_point *)entry);
}

static bool
has_applied(struct fixture *f, uint64_t index, uint64_t term, uint64_t nonce)
{
	struct log_point entry = {index, term, nonce << 32 | index};

	return fixture_run(f, TXN_READ, find_applied, &entry) == ERR_OK;
}

static void
the_tables_know_the_entries_of_earlier_terms(void **state)
{
	struct log_entry entry = {.type = RAFT_BARRIER};
	uint64_t i;

	for (i = 1; i <= 4; i++) {
		entry.term = i <= 2 ? 3 : 5;
		entry.digest = (entry.term * 10) << 32 | (APPLIED + i);
		assert_int_equal(raft_log_append(raft_log, &entry), ERR_OK);
	}
	replay(*state);
	assert_true(has_applied(*state, APPLIED + 1, 3, 30));
	assert_true(has_applied(*state, APPLIED + 4, 5, 50));
	assert_false(has_applied(*state, APPLIED + 1, 3, 31));
	assert_false(has_applied(*state, APPLIED + 3, 3, 30));
	assert_false(has_applied(*state, APPLIED + 2, 4, 30));
	assert_false(has_applied(*state, APPLIED + 5, 5, 50));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    LOG_TEST(each_entry_is_applied_once),
	    LOG_TEST(parts_are_applied_when_the_last_one_is_there),
	    LOG_TEST(parts_that_a_leader_abandoned_have_no_effect),
	    LOG_TEST(a_log_that_takes_several_transactions_is_applied_whole),
	    LOG_TEST(the_tables_record_the_members_and_when_there_were_enough),
	    LOG_TEST(a_malformed_write_set_is_not_skipped),
	    LOG_TEST(malformed_members_are_not_skipped),
	    LOG_TEST(the_tables_know_the_entries_of_earlier_terms),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
