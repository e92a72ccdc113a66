#include "config.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/select.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/env.h"
#include "store/bdb/env_log.h"
#include "store/bdb/handles.h"
#include "store/bdb/regions.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"
#include "tests/unit/fixtures/child.h"
#include "tests/unit/fixtures/store.h"

#define CACHE_BYTES (16u << 20)

/* In place of the C library's. */
int remove(const char *path);

static int remove_error; /* of the next one */

int
remove(const char *path)
{
	if (remove_error == 0)
		return unlink(path);
	errno = remove_error;
	remove_error = 0;
	return -1;
}

static time_t slept_s; /* as the library has asked for; it does not sleep */

/* In place of the C library's.  Berkeley DB uses it only to sleep. */
int
select(int n, fd_set *in, fd_set *out, fd_set *failed, struct timeval *timeout)
{
	(void)in, (void)out, (void)failed;
	assert_int_equal(n, 0);
	slept_s += timeout->tv_sec;
	return 0;
}

/* What is kept of an abandoned environment, see env_abandon(). */
const char *__lsan_default_suppressions(void);

const char *
__lsan_default_suppressions(void)
{
	return "leak:env_open\nleak:libdb-5.3\n";
}

static enum err
reopen(struct fixture *f, bool recover)
{
	struct env_options o = {
	    .dir = f->dir, .cache_bytes = CACHE_BYTES, .recover = recover};

	return env_open(&f->env, &o);
}

/* So that the regions outlast the environment. */
static void
reopen_in_files(struct fixture *f)
{
	env_close(&f->env);
	assert_int_equal(files_write(f->dir, DATA_REGIONS_IN_FILES, ""), 0);
	assert_int_equal(reopen(f, true), ERR_OK);
}

static void
post(struct fixture *f, const char *ids)
{
	assert_int_equal(fixture_post(f, "s", EXPECT_ANY, ids).outcome, ERR_OK);
}

static void
an_environment_that_was_never_made_cannot_be_joined(void **state)
{
	struct fixture f = {.env = NULL};

	(void)state;
	fixture_make_dir(&f);
	assert_int_not_equal(reopen(&f, false), ERR_OK);
	assert_null(f.env);
	fixture_remove_dir(&f);
}

static void
what_was_written_is_there_after_closing(void **state)
{
	struct fixture *f = *state;

	post(f, "abc");
	env_close(&f->env);
	assert_null(f->env);
	assert_int_equal(reopen(f, true), ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "abc");
}

static void
an_environment_that_is_there_can_be_joined(void **state)
{
	struct fixture *f = *state;

	reopen_in_files(f);
	post(f, "abc");
	env_close(&f->env);
	assert_int_equal(reopen(f, false), ERR_OK);
	post(f, "d");
	assert_string_equal(fixture_ids(f, "s"), "abcd");
}

/* The library tries again for an empty region as for one that has grown. */
static void
a_join_does_not_sleep_for_seconds_between_its_tries(void **state)
{
	struct fixture *f = *state;
	char *region = xasprintf("%s/" DATA_REGION_PREFIX "001", f->dir);
	char *aside = xasprintf("%s/aside", f->dir);

	reopen_in_files(f);
	post(f, "abc");
	env_close(&f->env);
	assert_int_equal(rename(region, aside), 0);
	assert_int_equal(files_write(f->dir, DATA_REGION_PREFIX "001", ""), 0);
	slept_s = 0;
	assert_int_equal(reopen(f, false), ERR_BUSY);
	assert_int_equal(slept_s, 0);
	assert_int_equal(rename(aside, region), 0);
	assert_int_equal(reopen(f, false), ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "abc");
	free(aside);
	free(region);
}

static void
after_a_panic_every_call_asks_for_recovery(void **state)
{
	struct fixture *f = *state;

	reopen_in_files(f);
	post(f, "abc");
	assert_false(env_panicked(f->env));
	env_panic(f->env);
	assert_true(env_panicked(f->env));
	assert_int_equal(
	    fixture_post(f, "s", EXPECT_ANY, "d").outcome, ERR_RECOVERY);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_RECOVERY);
	env_abandon(&f->env);
	assert_null(f->env);
	assert_int_equal(reopen(f, false), ERR_RECOVERY);
	assert_int_equal(reopen(f, true), ERR_OK);
	assert_string_equal(fixture_ids(f, "s"), "abc");
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_checkpoint_lets_old_logs_go(void **state)
{
	struct fixture *f = *state;
	struct env_log_need nobody = {0};
	struct env_log_need all = {.backup_bytes = UINT64_MAX};
	unsigned int removed;
	int i;

	/* More than one file of the log can take. */
	for (i = 0; i < 3; i++)
		assert_int_equal(
		    fixture_fill(f, "big", 1, 16u << 20).outcome, ERR_OK);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	assert_int_equal(env_remove_logs(f->env, &all, &removed), ERR_OK);
	assert_int_equal(removed, 0);
	assert_int_equal(env_remove_logs(f->env, &nobody, &removed), ERR_OK);
	assert_true(removed > 0);
	assert_int_equal(env_remove_logs(f->env, &nobody, &removed), ERR_OK);
	assert_int_equal(removed, 0);
	env_close(&f->env);
	assert_int_equal(reopen(f, true), ERR_OK);
	assert_int_equal(fixture_end(f), 3);
	assert_int_equal(fixture_faults(f), 0);
}

static void
a_log_that_cannot_be_removed_is_removed_later(void **state)
{
	struct fixture *f = *state;
	struct env_log_need nobody = {0};
	unsigned int removed;
	int i;

	/* More than two files of the log can take. */
	for (i = 0; i < 5; i++)
		assert_int_equal(
		    fixture_fill(f, "big", 1, 16u << 20).outcome, ERR_OK);
	assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
	remove_error = EIO;
	assert_int_equal(env_remove_logs(f->env, &nobody, &removed), ERR_OK);
	assert_int_equal(remove_error, 0);
	assert_int_equal(removed, 0);
	assert_int_equal(env_remove_logs(f->env, &nobody, &removed), ERR_OK);
	assert_true(removed >= 2);
}

static void
the_librarys_errors_become_ours(void **state)
{
	static const struct {
		int db_error;
		enum err e;
	} cases[] = {{0, ERR_OK}, {DB_NOTFOUND, ERR_NO_EVENT},
	    {DB_KEYEXIST, ERR_TAKEN}, {DB_LOCK_DEADLOCK, ERR_DEADLOCK},
	    {DB_LOCK_NOTGRANTED, ERR_DEADLOCK}, {DB_RUNRECOVERY, ERR_RECOVERY},
	    {ENOSPC, ERR_DISK_FULL}, {EDQUOT, ERR_DISK_FULL},
	    {ENOMEM, ERR_NO_MEMORY}, {EIO, ERR_IO}, {EINVAL, ERR_IO}};
	size_t i;

	(void)state;
	for (i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(env_err(cases[i].db_error), cases[i].e);
}

static void
a_fault_comes_once_and_when_it_was_asked_for(void **state)
{
	struct fixture *f = *state;

	env_set_fault(f->env, 2, EIO);
	assert_int_equal(env_fault(f->env), 0);
	assert_int_equal(env_fault(f->env), EIO);
	assert_int_equal(env_fault(f->env), 0);
	env_set_fault(f->env, 1, EIO);
	env_set_fault(f->env, 0, 0);
	assert_int_equal(env_fault(f->env), 0);
}

/* Asked for more, a node would not recover on a disk that is nearly full. */
static void
as_much_room_is_asked_for_as_the_regions_take(void **state)
{
	static const size_t caches[] = {4u << 20, 16u << 20, 64u << 20};
	struct fixture *f = *state;
	struct regions rs;
	uint64_t taken;
	size_t i, k;

	for (i = 0; i < ARRAY_SIZE(caches); i++) {
		struct env_options o = {
		    .dir = f->dir, .cache_bytes = caches[i], .recover = true};

		env_close(&f->env);
		assert_int_equal(env_open(&f->env, &o), ERR_OK);
		rs.n = 0;
		regions_find(&rs, f->dir);
		for (taken = k = 0; k < rs.n; k++)
			taken += rs.all[k].to - rs.all[k].from;
		assert_in_range(
		    regions_bytes(caches[i]), taken, taken + (1u << 20));
	}
}

/* Without them, the library refuses transactions once the cache has filled. */
static void
a_large_cache_has_a_latch_for_every_page(void **state)
{
	struct fixture *f = *state;
	const struct env_options o = {
	    .dir = f->dir, .cache_bytes = (size_t)1 << 30, .recover = true};
	db_mutex_t latch;
	DB_ENV *h;
	size_t i;

	env_close(&f->env);
	assert_int_equal(env_open(&f->env, &o), ERR_OK);
	h = f->env->handle;
	for (i = 0; i < o.cache_bytes / ENV_PAGE_BYTES; i++)
		assert_int_equal(h->mutex_alloc(h, 0, &latch), 0);
	post(f, "abc");
}

static void
the_automatic_cache_is_a_quarter_of_the_memory_within_bounds(void **state)
{
	const uint64_t mib = 1 << 20;

	(void)state;
	assert_int_equal(env_automatic_cache_bytes(0, false), 4 * mib);
	assert_int_equal(
	    env_automatic_cache_bytes(1024 * mib, false), 256 * mib);
	assert_int_equal(
	    env_automatic_cache_bytes(UINT64_MAX, false), 1024 * mib);
	assert_int_equal(env_automatic_cache_bytes(224 * mib, true), 32 * mib);
	assert_int_equal(env_automatic_cache_bytes(1024 * mib, true), 64 * mib);
}

/*
 * A txn_body_f that keeps the write lock until the test says otherwise.  It has
 * waits expire, as any other writer would by waiting for the lock.
 */
static enum err
hold_write_lock(struct txn *tx, void *child)
{
	struct pollfd told = {
	    .fd = ((struct child *)child)->from, .events = POLLIN};
	DB_ENV *h = tx->env->handle;
	struct counters counters;
	const enum err e = tbl_counters_get_for_update(tx, &counters);

	child_say(child, 'w');
	while (poll(&told, 1, 20) == 0)
		h->lock_detect(h, 0, DB_LOCK_EXPIRE, NULL);
	return e;
}

static int
write_slowly(struct child *self, void *fixture)
{
	struct fixture *f = fixture;

	if (reopen(f, false) != ERR_OK ||
	    txn_run_once(f->env, TXN_WRITE, hold_write_lock, self) != ERR_OK)
		return 1;
	env_close(&f->env);
	return 0;
}

static void
no_table_is_opened_while_another_process_writes(void **state)
{
	struct fixture *f = *state;
	struct child writer;

	reopen_in_files(f);
	env_close(&f->env);
	writer = child_start(write_slowly, f);
	assert_int_equal(child_hear(&writer), 'w');
	assert_int_equal(reopen(f, false), ERR_BUSY);
	child_say(&writer, 'g');
	assert_int_equal(child_end(&writer), 0);
	assert_int_equal(reopen(f, false), ERR_OK);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(
		an_environment_that_was_never_made_cannot_be_joined),
	    FIXTURE_TEST(what_was_written_is_there_after_closing),
	    FIXTURE_TEST(an_environment_that_is_there_can_be_joined),
	    FIXTURE_TEST(a_join_does_not_sleep_for_seconds_between_its_tries),
	    FIXTURE_TEST(no_table_is_opened_while_another_process_writes),
	    FIXTURE_TEST(after_a_panic_every_call_asks_for_recovery),
	    FIXTURE_TEST(a_checkpoint_lets_old_logs_go),
	    FIXTURE_TEST(a_log_that_cannot_be_removed_is_removed_later),
	    FIXTURE_TEST(as_much_room_is_asked_for_as_the_regions_take),
	    FIXTURE_TEST(a_large_cache_has_a_latch_for_every_page),
	    FIXTURE_TEST(a_fault_comes_once_and_when_it_was_asked_for),
	    cmocka_unit_test(
		the_automatic_cache_is_a_quarter_of_the_memory_within_bounds),
	    cmocka_unit_test(the_librarys_errors_become_ours),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
