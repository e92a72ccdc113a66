#include "config.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/env.h"
#include "store/bdb/env_log.h"
#include "store/bdb/regions.h"
#include "store/bdb/tables/tbl.h"
#include "store/maintenance/backup/backup.h"
#include "store/maintenance/backup/restore.h"
#include "tests/unit/fixtures/child.h"
#include "tests/unit/fixtures/store.h"
#include "tests/unit/fixtures/table.h"

#define EVENTS 1500 /* at first: some pieces of a table */
#define BYTES  3000
#define MORE   20 /* with each piece that is copied */

#define WAIT_MS 20000

struct copied {
	struct fixture *f;
	char *dir;      /* of the backup */
	char *data;     /* of what is restored */
	bool is_inside; /* the store is being visited */
	unsigned int pieces;
};

static int
remove_it(const char *path, const struct stat *st, int type, struct FTW *at)
{
	(void)st;
	(void)type;
	(void)at;
	return remove(path);
}

static void
remove_all(char *path)
{
	nftw(path, remove_it, 8, FTW_DEPTH | FTW_PHYS);
	free(path);
}

static int
setup(void **state)
{
	struct copied *c = xcalloc(1, sizeof(*c));
	void *f = NULL;
	int r;

	fixture_table_set(false);
	r = fixture_env_setup(&f);
	c->f = f;
	c->dir = xasprintf("%s.copy", c->f->dir);
	c->data = xasprintf("%s.data", c->f->dir);
	*state = c;
	return r;
}

static int
teardown(void **state)
{
	struct copied *c = *state;
	void *f = c->f;

	remove_all(c->dir);
	remove_all(c->data);
	free(c);
	return fixture_env_teardown(&f);
}

/* A backup_enter_f. */
static enum err
enter(void *arg, struct env **env)
{
	struct copied *c = arg;

	assert_false(c->is_inside);
	c->is_inside = true;
	*env = c->f->env;
	return ERR_OK;
}

/* A backup_leave_f. */
static void
leave(void *arg, enum err e)
{
	struct copied *c = arg;

	assert_int_equal(e, ERR_OK);
	c->is_inside = false;
}

static void
append(struct copied *c, size_t n)
{
	assert_int_equal(fixture_fill(c->f, "s", n, BYTES).outcome, ERR_OK);
}

/*
 * A backup_progress_f: the disk takes its time, and the store keeps running.
 * All of its files grow.
 */
static bool
write_meanwhile(void *arg, const struct backup *b)
{
	struct copied *c = arg;

	assert_false(c->is_inside);
	if (b->checked > 0)
		return true;
	append(c, MORE);
	assert_int_equal(env_checkpoint(c->f->env, 0), ERR_OK);
	c->pieces++;
	return true;
}

static struct backup
back_up(struct copied *c)
{
	struct backup b = {.enter = enter,
	    .leave = leave,
	    .data = c->f->dir,
	    .dir = c->dir,
	    .on_progress = write_meanwhile,
	    .arg = c};

	if (backup_run(&b) != ERR_OK)
		fail_msg("%s", b.why);
	return b;
}

static void
print_problem(void *arg, const char *sentence)
{
	(void)arg;
	print_message("# %s\n", sentence);
}

/* How many events are in it; the store is closed. */
static uint64_t
restored(struct copied *c)
{
	struct verify v = {.on_fault = print_problem};
	struct restore r = {.dir = c->dir,
	    .data = c->data,
	    .cache_bytes = 8u << 20,
	    .verify = &v};

	env_close(&c->f->env);
	if (restore_run(&r) != ERR_OK)
		fail_msg("%s", r.why);
	assert_int_equal(v.faults, 0);
	return v.events;
}

static void
a_store_that_grows_meanwhile_is_copied_whole(void **state)
{
	struct copied *c = *state;

	append(c, EVENTS);
	assert_false(back_up(c).is_increment);
	assert_true(c->pieces > 4);
	assert_true(restored(c) >= EVENTS);
}

static enum err
put_new_row(struct txn *tx, void *arg)
{
	(void)arg;
	return tbl_insert(tx, TABLE_NEW, slice_str("key"), slice_str("value"));
}

static enum err
get_new_row(struct txn *tx, void *arg)
{
	char value[5];
	struct tbl_value v = {.value = value, .size = sizeof(value)};

	(void)arg;
	return tbl_get(tx, TABLE_NEW, slice_str("key"), &v);
}

/* What reading the new table's row in the restored store ends with. */
static enum err
check_restored(struct copied *c)
{
	struct env_options o = {
	    .dir = c->data, .cache_bytes = 8u << 20, .recover = true};
	struct env *env;
	enum err e;

	assert_int_equal(env_open(&env, &o), ERR_OK);
	e = txn_run_once(env, TXN_READ, get_new_row, NULL);
	env_close(&env);
	return e;
}

static void
upgrade(struct copied *c)
{
	env_close(&c->f->env);
	fixture_table_set(true);
	assert_int_equal(fixture_env_open(c->f), ERR_OK);
}

static void
a_backup_from_before_a_table_restores_and_gets_it(void **state)
{
	struct copied *c = *state;

	append(c, MORE);
	back_up(c);
	fixture_table_set(true);
	assert_true(restored(c) >= MORE);
	assert_int_equal(check_restored(c), ERR_NO_EVENT);
}

static void
an_increment_brings_a_table_that_came_since(void **state)
{
	struct copied *c = *state;

	append(c, MORE);
	back_up(c);
	upgrade(c);
	assert_int_equal(
	    fixture_run(c->f, TXN_WRITE, put_new_row, NULL), ERR_OK);
	assert_true(back_up(c).is_increment);
	assert_true(restored(c) >= MORE);
	assert_int_equal(check_restored(c), ERR_OK);
}

/* The log no longer shows how the table came to be. */
static void
lose_first_log(struct copied *c)
{
	struct env_log_need need = {0};
	unsigned int n = 0;

	while (n == 0) {
		append(c, EVENTS);
		assert_int_equal(env_checkpoint(c->f->env, 0), ERR_OK);
		assert_int_equal(env_remove_logs(c->f->env, &need, &n), ERR_OK);
	}
}

/* As in a cluster whose master has the table already. */
static void
of_a_table_that_a_backup_lacks_nothing_comes_back(void **state)
{
	struct copied *c = *state;

	upgrade(c);
	lose_first_log(c);
	assert_int_equal(
	    fixture_run(c->f, TXN_WRITE, put_new_row, NULL), ERR_OK);
	fixture_table_set(false);
	back_up(c);
	fixture_table_set(true);
	assert_true(restored(c) >= EVENTS);
	assert_int_equal(check_restored(c), ERR_NO_EVENT);
}

/* In another process, as the agent does beside workers. */
static int
make_table(struct child *self, void *arg)
{
	const struct fixture *f = arg;
	struct env_options o = {.dir = f->dir, .cache_bytes = 8u << 20};
	struct env *env;

	(void)self;
	if (env_open(&env, &o) != ERR_OK ||
	    env_make_table(env, TABLE_NEW) != ERR_OK)
		return 1;
	env_close(&env);
	return 0;
}

/* As a worker that is upgraded before its agent. */
static void
a_store_without_a_later_table_is_used_and_then_finds_it(void **state)
{
	struct copied *c = *state;
	struct env_options joining = {
	    .dir = c->f->dir, .cache_bytes = 8u << 20};
	int64_t deadline = clock_mono_ms() + WAIT_MS;
	struct child creator;
	enum err e;

	/* In files, the regions outlast the environment. */
	env_close(&c->f->env);
	assert_int_equal(files_write(c->f->dir, DATA_REGIONS_IN_FILES, ""), 0);
	assert_int_equal(fixture_env_open(c->f), ERR_OK);
	append(c, MORE);
	env_close(&c->f->env);
	fixture_table_set(true);
	assert_int_equal(env_open(&c->f->env, &joining), ERR_OK);
	assert_int_equal(
	    fixture_run(c->f, TXN_READ, get_new_row, NULL), ERR_UNAVAILABLE);
	assert_int_equal(env_table_bytes(c->f->env, TABLE_NEW), 0);
	back_up(c);
	creator = child_start(make_table, c->f);
	assert_int_equal(child_end(&creator), 0);
	while ((e = fixture_run(c->f, TXN_READ, get_new_row, NULL)) ==
		   ERR_UNAVAILABLE &&
	       clock_mono_ms() < deadline)
		clock_sleep_ms(10);
	assert_int_equal(e, ERR_NO_EVENT);
	assert_true(restored(c) >= MORE);
}

#define IN_STORE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_STORE(a_store_that_grows_meanwhile_is_copied_whole),
	    IN_STORE(a_backup_from_before_a_table_restores_and_gets_it),
	    IN_STORE(an_increment_brings_a_table_that_came_since),
	    IN_STORE(of_a_table_that_a_backup_lacks_nothing_comes_back),
	    IN_STORE(a_store_without_a_later_table_is_used_and_then_finds_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
