#include "config.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "cluster-agent/jobs/scavenger.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/bdb/tables/backfill.h"
#include "store/bdb/tables/counters.h"
#include "tests/unit/fixtures/jobs.h"
#include "tests/unit/fixtures/store.h"

#define WAIT_MS 20000

static struct scavenger *
start(struct fixture *f, unsigned every_hours)
{
	return fixture_scavenger_start(f->env, f->dir,
	    (struct scavenger_plan){.every_hours = every_hours}, NULL);
}

static void
hide_events(struct fixture *f, const char *stream, size_t n)
{
	fixture_describe(f, stream, "{\"$maxCount\":1}");
	assert_int_equal(fixture_fill(f, stream, n + 1, 100).outcome, ERR_OK);
}

/* What the file says of the last pass; *age gets its age in seconds. */
static json_int_t
events_in_file(const struct fixture *f, int64_t *age)
{
	char *path = xasprintf("%s/scavenged", f->dir);
	json_t *line = json_load_file(path, 0, NULL);
	json_t *events = json_object_get(line, "events");
	json_int_t n = events == NULL ? -1 : json_integer_value(events);
	struct stat st = {0};

	*age = stat(path, &st) == 0 ? time(NULL) - st.st_mtime : -1;
	free(path);
	json_decref(line);
	return n;
}

static void
set_age(const struct fixture *f, int64_t seconds)
{
	char *path = xasprintf("%s/scavenged", f->dir);
	FILE *file = fopen(path, "we");
	struct timespec times[2] = {
	    {.tv_sec = time(NULL) - seconds}, {.tv_sec = time(NULL) - seconds}};

	assert_non_null(file);
	fputs("{}", file);
	fclose(file);
	assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
	free(path);
}

static void
one_pass_is_made_at_a_time(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;
	struct scavenger_pass pass = {0}, second = {.is_recorded = true};
	int64_t age;

	hide_events(f, "s", 4000);
	sc = start(f, 0);
	assert_int_equal(scavenger_ask(sc, &pass), ERR_OK);
	assert_int_equal(scavenger_ask(sc, &second), ERR_TAKEN);
	assert_string_equal(pass.id, second.id);
	scavenger_look(sc, &pass, 0);
	assert_int_equal(pass.number, second.number);
	assert_true(pass.is_recorded);
	do
		scavenger_look(sc, &pass, WAIT_MS);
	while (!pass.is_over);
	assert_int_equal(pass.outcome, ERR_OK);
	assert_int_equal(pass.did.events, 4000);
	assert_int_equal(events_in_file(f, &age), 4000);
	assert_int_equal(scavenger_ask(sc, &second), ERR_OK);
	assert_int_equal(second.number, pass.number + 1);
	assert_string_not_equal(second.id, pass.id);
	/* How the one before came out is still known. */
	scavenger_look(sc, &pass, 0);
	fixture_scavenger_stop(&sc);
	assert_null(sc);
}

static void
only_the_running_pass_is_cancelled(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;
	struct scavenger_pass pass = {0}, current;

	hide_events(f, "s", 4000);
	sc = start(f, 0);
	assert_false(scavenger_cancel(sc, NULL, &current));
	assert_int_equal(scavenger_ask(sc, &pass), ERR_OK);
	assert_false(scavenger_cancel(sc, "other", &current));
	assert_true(scavenger_cancel(sc, NULL, &current));
	assert_string_equal(current.id, pass.id);
	while (!pass.is_over)
		scavenger_look(sc, &pass, WAIT_MS);
	assert_int_equal(pass.outcome, ERR_UNAVAILABLE);
	assert_true(pass.did.events < 4000);
	assert_int_equal(fixture_faults(f), 0);
	fixture_scavenger_stop(&sc);
}

static void
a_stop_breaks_it_off(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;
	struct scavenger_pass pass = {0};

	hide_events(f, "s", 4000);
	sc = start(f, 0);
	assert_int_equal(scavenger_ask(sc, &pass), ERR_OK);
	while (pass.did.events == 0 && !pass.is_over)
		scavenger_look(sc, &pass, 1);
	fixture_scavenger_stop(&sc);
	assert_int_equal(fixture_faults(f), 0);
	fixture_scavenger_stop(&sc);
}

static void
wait_for_pass(const struct fixture *f, json_int_t events)
{
	int64_t end = clock_mono_ms() + WAIT_MS, age;

	while (events_in_file(f, &age) != events && clock_mono_ms() < end)
		clock_sleep_ms(5);
	assert_int_equal(events_in_file(f, &age), events);
	assert_true(age < 60);
}

static void
it_is_made_when_the_last_one_is_long_ago(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;

	hide_events(f, "s", 10);
	set_age(f, 2 * 3600 + 10);
	sc = start(f, 2);
	wait_for_pass(f, 10);
	fixture_scavenger_stop(&sc);
}

static void
one_is_made_if_the_last_is_dated_in_the_future(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;

	hide_events(f, "s", 10);
	set_age(f, INT64_C(-365) * 24 * 3600);
	sc = start(f, 2);
	wait_for_pass(f, 10);
	fixture_scavenger_stop(&sc);
}

static void
one_that_is_overdue_is_made_after_the_grace(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;

	hide_events(f, "s", 10);
	set_age(f, 2 * 3600 + 10);
	sc = fixture_scavenger_start(f->env, f->dir,
	    (struct scavenger_plan){.every_hours = 2, .grace_ms = 500}, NULL);
	wait_for_pass(f, 10);
	fixture_scavenger_stop(&sc);
}

static enum err
set_floor(struct txn *tx, void *unused)
{
	struct counters c;
	enum err e = tbl_counters_get_for_update(tx, &c);

	(void)unused;
	c.floor = c.position;
	return e == ERR_OK ? tbl_counters_put(tx, &c) : e;
}

static enum err
read_indexed(struct txn *tx, void *position)
{
	return tbl_backfill_get(tx, TABLE_INDEXES, position);
}

/* That is work between passes, and an overdue pass would come before it. */
static void
await_indexes(struct fixture *f)
{
	const int64_t end = clock_mono_ms() + WAIT_MS;
	uint64_t indexed = 0;

	while (fixture_run(f, TXN_READ, read_indexed, &indexed) == ERR_OK &&
	       indexed == 0 && clock_mono_ms() < end)
		clock_sleep_ms(5);
	assert_true(indexed > 0);
}

static void
after_a_move_it_waits_for_an_append(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;
	int64_t age;

	f->without_indexes = true;
	hide_events(f, "s", 10);
	assert_int_equal(
	    txn_run_once(f->env, TXN_WRITE, set_floor, NULL), ERR_OK);
	set_age(f, 2 * 3600 + 10);
	sc = start(f, 2);
	await_indexes(f);
	assert_int_equal(events_in_file(f, &age), -1);
	assert_int_equal(fixture_fill(f, "t", 1, 100).outcome, ERR_OK);
	wait_for_pass(f, 10);
	fixture_scavenger_stop(&sc);
}

static void
a_pause_holds_back_the_pass_that_is_due(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;
	int64_t age;

	f->without_indexes = true;
	hide_events(f, "s", 10);
	fixture_put_type(f, "$auto-scavenges", "$paused");
	set_age(f, 2 * 3600 + 10);
	sc = fixture_scavenger_start(f->env, f->dir,
	    (struct scavenger_plan){
		.every_hours = 2, .yields_to_schedule = true},
	    NULL);
	await_indexes(f);
	assert_int_equal(events_in_file(f, &age), -1);
	fixture_put_type(f, "$auto-scavenges", "$resumed");
	wait_for_pass(f, 10);
	fixture_scavenger_stop(&sc);
}

/* Whether it was made would show in the file, which a pass writes. */
static void
it_is_not_made_before(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc;
	struct scavenger_pass pass = {0};
	int64_t age;

	hide_events(f, "s", 10);
	set_age(f, 2 * 3600 - 600);
	sc = start(f, 2);
	assert_int_equal(scavenger_ask(sc, &pass), ERR_OK);
	assert_int_equal(pass.number, 1); /* the first one */
	wait_for_pass(f, 10);
	fixture_scavenger_stop(&sc);
	set_age(f, 1000 * 3600);
	sc = start(f, 0);
	assert_int_equal(scavenger_ask(sc, &pass), ERR_OK);
	assert_int_equal(pass.number, 1);
	wait_for_pass(f, 0);
	assert_int_equal(events_in_file(f, &age), 0);
	fixture_scavenger_stop(&sc);
}

static void
a_new_stores_clock_begins_to_run(void **state)
{
	struct fixture *f = *state;
	struct scavenger *sc = start(f, 1);
	int64_t end = clock_mono_ms() + WAIT_MS, age;

	do
		events_in_file(f, &age);
	while (age < 0 && clock_mono_ms() < end);
	assert_true(age >= 0);
	assert_int_equal(events_in_file(f, &age), -1);
	fixture_scavenger_stop(&sc);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(one_pass_is_made_at_a_time),
	    FIXTURE_TEST(only_the_running_pass_is_cancelled),
	    FIXTURE_TEST(a_stop_breaks_it_off),
	    FIXTURE_TEST(it_is_made_when_the_last_one_is_long_ago),
	    FIXTURE_TEST(one_that_is_overdue_is_made_after_the_grace),
	    FIXTURE_TEST(it_is_not_made_before),
	    FIXTURE_TEST(after_a_move_it_waits_for_an_append),
	    FIXTURE_TEST(a_pause_holds_back_the_pass_that_is_due),
	    FIXTURE_TEST(one_is_made_if_the_last_is_dated_in_the_future),
	    FIXTURE_TEST(a_new_stores_clock_begins_to_run),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
