/* What a read sees of a table with versions while others change its rows. */
#include "config.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/alloc.h"
#include "store/bdb/handles.h"
#include "store/bdb/tables/scan.h"
#include "store/bdb/tables/tbl.h"
#include "store/bdb/undo_log.h"
#include "tests/unit/fixtures/store.h"

#define TEXT_SIZE 64
#define ACCOUNTS  50
#define TRANSFERS 20000
#define READERS   3

/* A txn_body_f for a script such as "a=1 b-", which sets a and deletes b. */
static enum err
run_script(struct txn *tx, void *script)
{
	const char *p = script;
	enum err e = ERR_OK;

	for (; e == ERR_OK && *p != '\0'; p++)
		if (*p == '=')
			e = tbl_put(tx, TABLE_STREAMS, slice(p - 1, 1),
			    slice(p + 1, 1));
		else if (*p == '-')
			e = tbl_delete(tx, TABLE_STREAMS, slice(p - 1, 1));
		else if (*p == '!')
			e = ERR_INVALID; /* abort */
	return e;
}

/* A txn_body_f: a script, and more records than the undo log holds. */
static enum err
overflow_undo_log(struct txn *tx, void *script)
{
	const struct slice large = slice(xcalloc(1, 65536), 65536);
	enum err e = ERR_OK;
	size_t i;

	for (i = 0; e == ERR_OK && i <= UNDO_LOG_RING_BYTES / large.n; i++)
		if ((e = run_script(tx, script)) == ERR_OK &&
		    (e = tbl_put(tx, TABLE_STREAMS, slice_str("~"), large)) ==
			ERR_OK)
			e = tbl_delete(tx, TABLE_STREAMS, slice_str("~"));
	free((void *)(uintptr_t)large.p);
	return e;
}

struct interleaving {
	struct fixture *fixture;
	txn_body_f *write;
	const char *scripts[3]; /* each is a transaction; NULL ends them */
	unsigned int tries;     /* of the read */
	char scanned[TEXT_SIZE], looked_up[TEXT_SIZE];
};

static void *
write_all(void *arg)
{
	const struct interleaving *in = arg;
	const char *const *script;

	for (script = in->scripts; *script != NULL; script++)
		assert_int_equal(fixture_run(in->fixture, TXN_WRITE, in->write,
				     (void *)(uintptr_t)*script),
		    strchr(*script, '!') != NULL ? ERR_INVALID : ERR_OK);
	return NULL;
}

/* A tbl_scan_f. */
static enum err
print_row(void *text, struct slice key, struct slice value)
{
	const size_t n = strlen(text);

	snprintf(
	    (char *)text + n, TEXT_SIZE - n, "%c=%c ", key.p[0], value.p[0]);
	return ERR_OK;
}

static enum err
look_up_all(struct txn *tx, char *text)
{
	char key, value;
	struct tbl_value v = {.value = &value, .size = 1};
	enum err e;

	for (key = 'a'; key <= 'z'; key++)
		if ((e = tbl_get(tx, TABLE_STREAMS, slice(&key, 1), &v)) ==
		    ERR_OK)
			print_row(text, slice(&key, 1), slice(&value, 1));
		else if (e != ERR_NO_EVENT)
			return e;
	return ERR_OK;
}

/* Take the snapshot, have the scripts run unless writers are kept out, read. */
static enum err
read_around_writes(struct txn *tx, void *arg)
{
	struct interleaving *in = arg;
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = slice_str("a"),
	    .each = print_row,
	    .arg = in->scanned};
	char unused[TEXT_SIZE] = "";
	pthread_t writer;
	enum err e = look_up_all(tx, unused);

	in->tries++;
	in->scanned[0] = in->looked_up[0] = '\0';
	if (e == ERR_OK && tx->handle == NULL) {
		assert_int_equal(
		    pthread_create(&writer, NULL, write_all, in), 0);
		pthread_join(writer, NULL);
	}
	if (e == ERR_OK)
		e = look_up_all(tx, in->looked_up);
	return e == ERR_OK ? tbl_scan(tx, &scan) : e;
}

/* Returns how often the read was tried. */
static unsigned int
expect_snapshot(struct interleaving in, const char *rows)
{
	assert_int_equal(
	    fixture_run(in.fixture, TXN_READ, read_around_writes, &in), ERR_OK);
	assert_string_equal(in.looked_up, rows);
	assert_string_equal(in.scanned, rows);
	return in.tries;
}

static void
expect_unaffected_by(struct fixture *f, const char *first, const char *second,
    const char *afterwards)
{
	char rows[] = "b=1 d=1 f=1 ";

	assert_int_equal(fixture_run(f, TXN_WRITE, run_script, rows), ERR_OK);
	assert_int_equal(expect_snapshot((struct interleaving){.fixture = f,
					     .write = run_script,
					     .scripts = {first, second}},
			     rows),
	    1);
	expect_snapshot((struct interleaving){.fixture = f}, afterwards);
}

static void
later_changes_are_not_seen(void **state)
{
	expect_unaffected_by(*state, "b=2 b=3 d=2", "b=4", "b=4 d=2 f=1 ");
}

static void
later_rows_are_not_seen(void **state)
{
	expect_unaffected_by(
	    *state, "a=2 c=2", "g=2 a=3", "a=3 b=1 c=2 d=1 f=1 g=2 ");
}

static void
rows_that_are_deleted_later_are_still_seen(void **state)
{
	expect_unaffected_by(*state, "f- b=2 b-", "d-", "");
}

static void
a_row_that_is_deleted_and_put_back_is_seen_once(void **state)
{
	expect_unaffected_by(*state, "d- c=2", "d=2 c-", "b=1 d=2 f=1 ");
}

static void
an_aborted_write_is_never_seen(void **state)
{
	expect_unaffected_by(*state, "a=2 b=2 d- !", "b=3", "b=3 d=1 f=1 ");
}

static void
a_read_that_writers_keep_overtaking_ends_by_keeping_them_out(void **state)
{
	char rows[] = "a=1";

	assert_int_equal(
	    fixture_run(*state, TXN_WRITE, run_script, rows), ERR_OK);
	assert_int_equal(
	    expect_snapshot((struct interleaving){.fixture = *state,
				.write = overflow_undo_log,
				.scripts = {"a=2"}},
		"a=2 "),
	    3);
}

/* Accounts whose balances add up to 0.  One without a row has 0. */
struct bank {
	struct fixture *fixture;
	unsigned int seed;
	atomic_bool is_closed;
};

/* Padded, so that the rows split pages and the undo log wraps many times. */
struct account {
	int balance;
	char padding[500];
};

static enum err
add_to_account(struct txn *tx, char number, int amount)
{
	struct account a = {0};
	struct tbl_value v = {
	    .value = &a, .size = sizeof(a), .for_update = amount > 0};
	enum err e = tbl_get(tx, TABLE_STREAMS, slice(&number, 1), &v);

	if (e != ERR_OK && e != ERR_NO_EVENT)
		return e;
	if ((a.balance += amount) == 0)
		return tbl_delete(tx, TABLE_STREAMS, slice(&number, 1));
	return tbl_put(
	    tx, TABLE_STREAMS, slice(&number, 1), slice(&a, sizeof(a)));
}

/* One in ten is aborted halfway. */
static enum err
transfer(struct txn *tx, void *arg)
{
	struct bank *b = arg;
	enum err e = add_to_account(tx, (char)(rand_r(&b->seed) % ACCOUNTS), 1);

	if (e != ERR_OK || rand_r(&b->seed) % 10 == 0)
		return e == ERR_OK ? ERR_INVALID : e;
	return add_to_account(tx, (char)(rand_r(&b->seed) % ACCOUNTS), -1);
}

/* A tbl_scan_f. */
static enum err
add_balance(void *sum, struct slice key, struct slice value)
{
	struct account a;

	(void)key;
	assert_int_equal(value.n, sizeof(a));
	memcpy(&a, value.p, sizeof(a));
	*(int *)sum += a.balance;
	return ERR_OK;
}

static enum err
audit(struct txn *tx, void *sum)
{
	const struct tbl_scan scan = {.table = TABLE_STREAMS,
	    .from = slice("", 1),
	    .each = add_balance,
	    .arg = sum};

	*(int *)sum = 0;
	return tbl_scan(tx, &scan);
}

static void *
audit_until_closed(void *arg)
{
	struct bank *b = arg;
	int sum;

	do {
		assert_int_equal(
		    fixture_run(b->fixture, TXN_READ, audit, &sum), ERR_OK);
		assert_int_equal(sum, 0);
	} while (!atomic_load(&b->is_closed));
	return NULL;
}

static void
concurrent_readers_never_see_half_a_transaction(void **state)
{
	struct bank b = {.fixture = *state, .seed = 1};
	pthread_t readers[READERS];
	unsigned int i;
	enum err e;

	for (i = 0; i < READERS; i++)
		assert_int_equal(
		    pthread_create(&readers[i], NULL, audit_until_closed, &b),
		    0);
	for (i = 0; i < TRANSFERS; i++) {
		e = fixture_run(b.fixture, TXN_WRITE_LATER, transfer, &b);
		assert_true(e == ERR_OK || e == ERR_INVALID);
	}
	atomic_store(&b.is_closed, true);
	for (i = 0; i < READERS; i++)
		pthread_join(readers[i], NULL);
	assert_true(undo_log_end(b.fixture->env->undo_log) * 8 >
		    2 * UNDO_LOG_RING_BYTES);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(later_changes_are_not_seen),
	    FIXTURE_TEST(later_rows_are_not_seen),
	    FIXTURE_TEST(rows_that_are_deleted_later_are_still_seen),
	    FIXTURE_TEST(a_row_that_is_deleted_and_put_back_is_seen_once),
	    FIXTURE_TEST(an_aborted_write_is_never_seen),
	    FIXTURE_TEST(
		a_read_that_writers_keep_overtaking_ends_by_keeping_them_out),
	    FIXTURE_TEST(concurrent_readers_never_see_half_a_transaction),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
