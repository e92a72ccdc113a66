#include "config.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "cluster-agent/jobs/scavenger.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/all.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/counters.h"
#include "store/bdb/tables/tbl.h"
#include "store/events/event_record.h"
#include "store/maintenance/scavenge.h"
#include "store/maintenance/upgrade.h"
#include "store/process/job_progress.h"
#include "tests/unit/fixtures/child.h"
#include "tests/unit/fixtures/jobs.h"
#include "tests/unit/fixtures/store.h"
#include "tests/unit/fixtures/table.h"

#define EVENTS   1300 /* some transactions */
#define MAX_ROWS 20000

#define WAIT_MS 20000

static unsigned int die_in; /* so many events; 0: live */

/* The new table has each event's position, and what $all says of it. */
static enum err
add_event(struct txn *tx, const struct all_row *row)
{
	unsigned char raw[1 + VARINT_MOST] = {1}, to[EVENT_KEY_MOST];
	unsigned char *end = varint_put(raw + 1, row->position);

	if (die_in > 0 && --die_in == 0)
		kill(getpid(), SIGKILL);
	return tbl_insert(tx, TABLE_NEW, slice(raw, (size_t)(end - raw)),
	    slice(to, event_key_put(to, row->stream_id, row->number)));
}

static enum err
add_events(struct txn *tx, const struct all_row *rows, size_t n)
{
	size_t i;
	enum err e = ERR_OK;

	for (i = 0; i < n && e == ERR_OK; i++)
		e = add_event(tx, &rows[i]);
	return e;
}

/* In place of the product's. */
const struct upgrade_step upgrade_steps[] = {
    {.table = TABLE_NEW, .add = add_events}, {.add = NULL}};

static bool
proceed(void *arg, const struct upgrade *so_far)
{
	unsigned int *left = arg;

	assert_true(so_far->position <= so_far->end);
	return left == NULL || (*left)-- > 0;
}

static enum err
upgrade(struct fixture *f, uint64_t *events)
{
	struct upgrade u = {.proceed = proceed};
	enum err e = upgrade_run(f->env, &u);

	if (events != NULL)
		*events = u.events;
	return e;
}

struct count {
	uint64_t rows, backfill, end;
	uint64_t below; /* rows of $all below the backfill position */
};

static enum err
count_rows(struct txn *tx, void *arg)
{
	static struct all_row rows[MAX_ROWS];
	struct count *c = arg;
	unsigned char value[64];
	struct tbl_cursor at = {.value = tbl_dbt(value, sizeof(value))};
	struct counters next;
	size_t i, n = MAX_ROWS;

	*c = (struct count){.rows = 0};
	assert_int_equal(tbl_backfill_get(tx, TABLE_NEW, &c->backfill), ERR_OK);
	assert_int_equal(
	    tbl_cursor_open(&at, tx, TABLE_NEW, slice("", 0)), ERR_OK);
	while (tbl_cursor_get(&at, DB_NEXT) == ERR_OK)
		c->rows += at.raw[0] == 1;
	tbl_cursor_close(&at);
	assert_int_equal(tbl_counters_get(tx, &next), ERR_OK);
	c->end = next.position;
	assert_int_equal(tbl_all_read(tx, 0, rows, &n), ERR_OK);
	assert_true(n < MAX_ROWS);
	for (i = 0; i < n && rows[i].position < c->backfill; i++)
		c->below++;
	return ERR_OK;
}

/* The table is right as far as it says; returns whether that is all. */
static bool
is_complete(struct fixture *f)
{
	struct count c;

	assert_int_equal(fixture_run(f, TXN_READ, count_rows, &c), ERR_OK);
	assert_int_equal(c.rows, c.below);
	return c.backfill == c.end;
}

static void
fill(struct fixture *f, size_t n)
{
	assert_int_equal(fixture_fill(f, "s", n, 50).outcome, ERR_OK);
}

/* A store that an older version filled. */
static int
setup(void **state)
{
	struct fixture *f;

	fixture_table_set(false);
	if (fixture_env_setup(state) != 0)
		return -1;
	f = *state;
	fill(f, EVENTS);
	fixture_table_set(true);
	env_close(&f->env);
	return fixture_env_open(f) == ERR_OK ? 0 : -1;
}

static void
a_table_that_came_later_is_filled_once(void **state)
{
	struct fixture *f = *state;
	uint64_t events;

	assert_false(is_complete(f));
	assert_int_equal(upgrade(f, &events), ERR_OK);
	assert_int_equal(events, EVENTS);
	assert_true(is_complete(f));
	assert_int_equal(upgrade(f, &events), ERR_OK);
	assert_int_equal(events, 0);
}

static bool
stop_once_listed(void *dir, const struct upgrade *so_far)
{
	(void)so_far;
	return !job_progress_read(dir, JOB_INDEX).is_running;
}

static void
it_is_listed_as_a_job_until_it_stops(void **state)
{
	struct fixture *f = *state;
	struct upgrade u = {.proceed = stop_once_listed, .arg = f->dir};

	assert_int_equal(upgrade_run(f->env, &u), ERR_UNAVAILABLE);
	assert_false(job_progress_read(f->dir, JOB_INDEX).is_running);
}

static void
what_was_removed_is_passed_over(void **state)
{
	struct fixture *f = *state;
	struct scavenge s = {.go_on = NULL};
	uint64_t events;

	fixture_describe(f, "s", "{\"$maxCount\":20}");
	assert_int_equal(scavenge_run(f->env, &s), ERR_OK);
	assert_int_equal(upgrade(f, &events), ERR_OK);
	assert_int_equal(events, 21);
	assert_true(is_complete(f));
}

/* An older master appends without the table. */
static void
what_was_written_without_it_is_caught_up(void **state)
{
	struct fixture *f = *state;
	uint64_t events;

	assert_int_equal(upgrade(f, NULL), ERR_OK);
	fill(f, 30);
	assert_false(is_complete(f));
	assert_int_equal(upgrade(f, &events), ERR_OK);
	assert_int_equal(events, 30);
	assert_true(is_complete(f));
}

static void
told_to_stop_it_resumes_from_there(void **state)
{
	struct fixture *f = *state;
	unsigned int left = 0, stops;
	struct upgrade u = {.proceed = proceed, .arg = &left};
	uint64_t events = 0;

	for (stops = 0; upgrade_run(f->env, &u) == ERR_UNAVAILABLE; stops++) {
		events += u.events;
		left = is_complete(f) ? 1 : 0;
	}
	assert_true(stops > 2);
	assert_int_equal(events, EVENTS);
	assert_true(is_complete(f));
}

struct doomed {
	struct fixture *f;
	unsigned int events;       /* until it dies amid a transaction ... */
	unsigned int transactions; /* ... or after one */
};

static bool
die_between(void *arg, const struct upgrade *so_far)
{
	struct doomed *d = arg;

	(void)so_far;
	if (d->transactions > 0 && --d->transactions == 0)
		kill(getpid(), SIGKILL);
	return true;
}

static int
upgrade_and_die(struct child *self, void *arg)
{
	struct doomed *d = arg;
	struct upgrade u = {.proceed = die_between, .arg = d};

	(void)self;
	if (fixture_env_open(d->f) != ERR_OK)
		return 1;
	die_in = d->events;
	return upgrade_run(d->f->env, &u) == ERR_OK ? 0 : 1;
}

static void
killed_at_any_moment_it_resumes(void **state)
{
	struct fixture *f = *state;
	const struct doomed all[] = {{f, 1, 0}, {f, 499, 0}, {f, 501, 0},
	    {f, 0, 1}, {f, 1, 0}, {f, 299, 0}};
	struct doomed d;
	struct child c;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(all); i++) {
		env_close(&f->env);
		d = all[i];
		c = child_start(upgrade_and_die, &d);
		assert_int_equal(child_end(&c), -SIGKILL);
		assert_int_equal(fixture_env_open(f), ERR_OK);
		is_complete(f);
	}
	assert_int_equal(upgrade(f, NULL), ERR_OK);
	assert_true(is_complete(f));
	assert_int_equal(fixture_faults(f), 0);
}

/* What is lost with the call's transaction is done again. */
static void
a_call_that_fails_costs_nothing(void **state)
{
	static const struct {
		int db_error;
		enum err expected;
	} faults[] = {{ENOSPC, ERR_DISK_FULL}, {DB_LOCK_DEADLOCK, ERR_OK}};
	struct fixture *f = *state;
	unsigned int nth;
	size_t i;

	log_init("test", LOG_LEVEL_ERROR + 1);
	for (i = 0; i < ARRAY_SIZE(faults); i++)
		for (nth = 1; nth < 20; nth++) {
			fill(f, 5);
			env_set_fault(f->env, nth, faults[i].db_error);
			if (upgrade(f, NULL) != ERR_OK)
				assert_int_equal(
				    faults[i].expected, ERR_DISK_FULL);
			env_set_fault(f->env, 0, 0);
			is_complete(f);
		}
	assert_int_equal(upgrade(f, NULL), ERR_OK);
	assert_true(is_complete(f));
}

struct appender {
	struct fixture *f;
	atomic_bool is_done;
};

static void *
append_on(void *arg)
{
	struct appender *a = arg;
	int i;

	for (i = 0; i < 200; i++)
		fill(a->f, 10);
	atomic_store(&a->is_done, true);
	return NULL;
}

static void
beside_appends_nothing_is_left_out(void **state)
{
	struct appender a = {.f = *state};
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, append_on, &a), 0);
	while (!atomic_load(&a.is_done))
		assert_int_equal(upgrade(a.f, NULL), ERR_OK);
	pthread_join(thread, NULL);
	assert_int_equal(upgrade(a.f, NULL), ERR_OK);
	assert_true(is_complete(a.f));
	assert_int_equal(fixture_faults(a.f), 0);
}

/* While rows are added, what is read of them is not of one moment. */
static uint64_t
backfill_of(struct fixture *f)
{
	struct count c;

	assert_int_equal(fixture_run(f, TXN_READ, count_rows, &c), ERR_OK);
	return c.backfill;
}

static void
the_agent_does_it_by_itself(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc = fixture_scavenger_start(
	    f->env, f->dir, (struct scavenger_plan){0}, NULL);
	int64_t deadline = clock_mono_ms() + WAIT_MS;

	while (backfill_of(f) < EVENTS && clock_mono_ms() < deadline)
		clock_sleep_ms(10);
	fixture_scavenger_stop(&sc);
	assert_true(is_complete(f));
}

#define TEST(name) \
	cmocka_unit_test_setup_teardown(name, setup, fixture_env_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_table_that_came_later_is_filled_once),
	    TEST(it_is_listed_as_a_job_until_it_stops),
	    TEST(what_was_removed_is_passed_over),
	    TEST(what_was_written_without_it_is_caught_up),
	    TEST(told_to_stop_it_resumes_from_there),
	    TEST(killed_at_any_moment_it_resumes),
	    TEST(a_call_that_fails_costs_nothing),
	    TEST(beside_appends_nothing_is_left_out),
	    TEST(the_agent_does_it_by_itself),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
