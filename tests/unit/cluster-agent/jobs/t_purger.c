#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/jobs/segment_checker.h"
#include "cluster-agent/jobs/store_renewal.h"
#include "cluster-agent/jobs/table.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/aside_folder.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "store/bdb/tables/purge.h"
#include "store/bdb/tables/retired.h"
#include "store/bdb/tables/segments.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/process/background_job.h"
#include "store/process/custody.h"
#include "store/process/store.h"
#include "tests/unit/fixtures/jobs.h"
#include "tests/unit/fixtures/model.h"
#include "tests/unit/fixtures/store.h"

#define WAIT_MS        60000
#define TICKS_PER_HOUR ((int64_t)3600 * 10000000)

struct agent {
	struct conf conf;
	struct store_renewal parts;
	struct segment_checker *checker;
	struct purger *purger;
};

static void
open_agent(struct agent *a, struct fixture *f, unsigned purge_hours)
{
	static char url[] = "http://here";
	const struct store_options o = {.program = "test", .conf = &a->conf};
	struct store_renewal *r = &a->parts;

	a->conf = (struct conf){.data = f->dir,
	    .url = url,
	    .cache_mb = 4,
	    .purge_hours = purge_hours};
	*r = (struct store_renewal){.conf = &a->conf, .env = f->env};
	r->keeper = keeper_new(f->env, 0);
	a->checker = segment_checker_new(f->env, NULL);
	r->reclaimer = reclaimer_new(f->env, r->keeper, a->checker);
	assert_int_equal(custody_open(&r->custody, f->dir), ERR_OK);
	assert_int_equal(custody_admit(r->custody), ERR_OK);
	assert_int_equal(store_adopt(&r->store, &o, f->env), ERR_OK);
	a->purger = purger_new(r, NULL);
}

static void
close_agent(struct agent *a)
{
	purger_free(&a->purger);
	store_close(&a->parts.store);
	reclaimer_free(&a->parts.reclaimer);
	segment_checker_free(&a->checker);
	keeper_close(&a->parts.keeper);
	custody_close(&a->parts.custody);
}

static bool
is_complete(struct agent *a)
{
	json_t *report;
	bool is;

	assert_int_equal(purger_report(a->purger, &report), ERR_OK);
	is = json_is_true(json_object_get(report, "isComplete"));
	json_decref(report);
	return is;
}

/* A txn_body_f. */
static enum err
put_row(struct txn *tx, void *row)
{
	return tbl_purge_put(tx, row);
}

static void
set_last_request(struct fixture *f, int64_t hours_ago)
{
	const int64_t then = clock_now_ticks() - hours_ago * TICKS_PER_HOUR;

	assert_int_equal(txn_run_once(f->env, TXN_WRITE, put_row,
			     &(struct purge_row){then, then}),
	    ERR_OK);
}

/* A purger_proceed_f, which says yes so many times. */
static bool
count_down(void *left)
{
	return (*(int *)left)-- > 0;
}

static void
a_purge_is_due_when_its_hours_have_passed(void **state)
{
	struct agent a;

	open_agent(&a, *state, 5);
	set_last_request(*state, 4);
	assert_false(purger_is_due(a.purger));
	set_last_request(*state, 6);
	assert_true(purger_is_due(a.purger));
	a.conf.purge_hours = 0;
	assert_false(purger_is_due(a.purger));
	close_agent(&a);
}

/* A txn_body_f: the last request is ready, and was made so many ticks ago. */
static enum err
age_request(struct txn *tx, void *ticks)
{
	struct purge_row row;
	int64_t time;
	enum err e;

	if ((e = tbl_purge_get(tx, &row)) != ERR_OK ||
	    (e = tbl_purge_get_time(tx, &time)) != ERR_OK ||
	    (e = tbl_purge_put_time(tx, time - *(int64_t *)ticks)) != ERR_OK)
		return e;
	row.ready = row.requested;
	return tbl_purge_put(tx, &row);
}

static void
the_hours_go_on_after_a_clock_that_was_ahead(void **state)
{
	struct fixture *f = *state;
	int64_t step = 3 * TICKS_PER_HOUR;
	struct agent a;

	open_agent(&a, f, 5);
	set_last_request(f, INT64_C(-365) * 24);
	assert_true(purger_is_due(a.purger));
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	assert_int_equal(fixture_run(f, TXN_WRITE, age_request, &step), ERR_OK);
	assert_false(purger_is_due(a.purger));
	assert_int_equal(fixture_run(f, TXN_WRITE, age_request, &step), ERR_OK);
	assert_true(purger_is_due(a.purger));
	close_agent(&a);
}

static void
the_scavenger_makes_a_purge_that_is_due(void **state)
{
	struct fixture *f = *state;
	const int64_t deadline = clock_mono_ms() + WAIT_MS;
	struct scavenger *sc;
	struct agent a;

	open_agent(&a, f, 5);
	assert_false(is_complete(&a));
	sc = fixture_scavenger_start(
	    f->env, f->dir, (struct scavenger_plan){.purger = a.purger}, NULL);
	while (!is_complete(&a) && clock_mono_ms() < deadline)
		clock_sleep_ms(20);
	fixture_scavenger_stop(&sc);
	assert_true(is_complete(&a));
	close_agent(&a);
}

static void
a_withdrawal_leaves_a_later_request_alone(void **state)
{
	struct agent a;
	int64_t first, second;

	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	first = purger_waiting(a.purger);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	second = purger_waiting(a.purger);
	assert_true(0 < first && first < second);
	assert_int_equal(purger_withdraw(a.purger, first), ERR_OK);
	assert_int_equal(purger_waiting(a.purger), second);
	assert_int_equal(purger_withdraw(a.purger, second), ERR_OK);
	assert_int_equal(purger_waiting(a.purger), 0);
	close_agent(&a);
}

static void
a_request_during_a_scavenge_waits_for_the_next(void **state)
{
	struct agent a;
	int64_t first;
	int steps = INT32_MAX;

	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	first = purger_waiting(a.purger);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	assert_int_equal(
	    purger_prepare(a.purger, first, count_down, &steps), ERR_OK);
	assert_int_equal(purger_run(a.purger, count_down, &steps), ERR_OK);
	assert_false(is_complete(&a));
	assert_true(purger_waiting(a.purger) > first);
	close_agent(&a);
}

static void
only_a_finished_part_counts_after_a_restart(void **state)
{
	struct agent a;
	int steps = 0;

	fixture_put_type(*state, "a", "t");
	set_last_request(*state, 0);
	open_agent(&a, *state, 0);
	assert_int_equal(
	    purger_run(a.purger, count_down, &steps), ERR_UNAVAILABLE);
	close_agent(&a);
	open_agent(&a, *state, 0);
	assert_false(is_complete(&a));
	steps = INT32_MAX;
	assert_int_equal(purger_run(a.purger, count_down, &steps), ERR_OK);
	close_agent(&a);
	open_agent(&a, *state, 0);
	assert_true(is_complete(&a));
	close_agent(&a);
}

static void
expect_state(struct agent *a, const char *expected)
{
	const char *state;
	json_t *report;

	assert_int_equal(purger_report(a->purger, &report), ERR_OK);
	assert_int_equal(
	    json_unpack(report, "{s:[{s:s}]}", "nodes", "state", &state), 0);
	assert_string_equal(state, expected);
	json_decref(report);
}

static void
a_failed_scavenge_blocks_its_request_but_not_the_next(void **state)
{
	struct agent a;

	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	purger_note_failure(a.purger, purger_waiting(a.purger), ERR_DISK_FULL);
	expect_state(&a, "blocked");
	assert_false(purger_may_try(a.purger));
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	expect_state(&a, "waiting");
	assert_true(purger_may_try(a.purger));
	close_agent(&a);
}

static void
set_aside(const struct fixture *f)
{
	char *parent = xasprintf("%s/" DATA_SET_ASIDE_FOLDER, f->dir);
	char *folder = xasprintf("%s/20200101T000000Z", parent);

	assert_int_equal(files_make_dir(parent), 0);
	assert_int_equal(files_make_dir(folder), 0);
	assert_int_equal(files_write(folder, SET_ASIDE_REASON, "a test\n"), 0);
	free(folder);
	free(parent);
}

static void
finish_purge(struct agent *a)
{
	int steps = INT32_MAX;

	assert_int_equal(purger_prepare(a->purger, purger_waiting(a->purger),
			     count_down, &steps),
	    ERR_OK);
	assert_int_equal(purger_run(a->purger, count_down, &steps), ERR_OK);
}

static void
skipped_indexes_count_until_a_later_purge_is_ready(void **state)
{
	struct agent a;

	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	assert_int_equal(purger_note_scavenge(a.purger,
			     &(struct scavenge){.has_skipped_indexes = true}),
	    ERR_OK);
	finish_purge(&a);
	expect_state(&a, "blocked");
	assert_int_equal(
	    purger_note_scavenge(a.purger, &(struct scavenge){0}), ERR_OK);
	expect_state(&a, "waiting");
	assert_int_equal(
	    purger_withdraw(a.purger, purger_waiting(a.purger)), ERR_OK);
	expect_state(&a, "blocked");
	assert_int_equal(
	    purger_note_scavenge(a.purger, &(struct scavenge){0}), ERR_OK);
	finish_purge(&a);
	assert_true(is_complete(&a));
	close_agent(&a);
}

static void
a_removal_goes_on_with_the_request_that_replaces_it(void **state)
{
	struct agent a;

	set_aside(*state);
	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_REMOVE_ASIDE), ERR_OK);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	finish_purge(&a);
	assert_int_equal(aside_folder_count(a.conf.data), 0);
	close_agent(&a);
}

static void
a_removal_that_was_withdrawn_is_not_made_by_the_next_purge(void **state)
{
	struct agent a;

	set_aside(*state);
	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_REMOVE_ASIDE), ERR_OK);
	assert_int_equal(
	    purger_withdraw(a.purger, purger_waiting(a.purger)), ERR_OK);
	assert_int_equal(purger_request(a.purger, PURGER_KEEP_ASIDE), ERR_OK);
	finish_purge(&a);
	assert_int_equal(aside_folder_count(a.conf.data), 1);
	close_agent(&a);
}

static void
nor_by_the_purge_of_a_master_that_knows_no_removals(void **state)
{
	struct agent a;

	set_aside(*state);
	open_agent(&a, *state, 0);
	assert_int_equal(purger_request(a.purger, PURGER_REMOVE_ASIDE), ERR_OK);
	set_last_request(*state, -1);
	finish_purge(&a);
	assert_int_equal(aside_folder_count(a.conf.data), 1);
	close_agent(&a);
}

static enum err
read_first_segment(struct txn *tx, void *segment)
{
	return tbl_segments_find(tx, 0, segment);
}

static struct segment
first_segment(struct fixture *f)
{
	struct segment s;

	assert_int_equal(
	    fixture_run(f, TXN_READ, read_first_segment, &s), ERR_OK);
	return s;
}

static void
appends_during_a_purge_are_closed_before_its_pause(void **state)
{
	static struct model m;
	struct agent a;

	open_agent(&a, *state, 0);
	model_commit_append(*state, &m,
	    (struct model_batch){1, 200, RECLAIM_MIN_OPEN_BYTES / 100});
	assert_int_equal(store_renewal_run(&a.parts), ERR_OK);
	close_agent(&a);
	assert_int_equal(first_segment(*state).events, m.end);
	model_expect(*state, &m);
}

/* A model_body_f. */
static enum err
erase_event(struct txn *tx, struct model *m, void *position)
{
	const enum err e = tbl_indexes_revise(tx);

	return e == ERR_OK
		   ? model_change(tx, m, *(uint64_t *)position, MODEL_ERASED)
		   : e;
}

/* Twice, since an agent that has just started looks at all segments anyway. */
static void
erasing_much_of_a_segment_has_it_rewritten_without_a_purge(void **state)
{
	static struct model m;
	const int64_t deadline = clock_mono_ms() + WAIT_MS;
	struct background_job *job;
	struct agent a;
	uint64_t at;

	model_commit_append(*state, &m, (struct model_batch){1, 3, 100});
	model_reclaim(*state, RECLAIM_EVERYTHING, 0);
	open_agent(&a, *state, 0);
	job = background_job_start(
	    job_table_find("segments"), a.parts.reclaimer, NULL);
	for (at = 0; at < 2; at++) {
		assert_int_equal(
		    model_run(*state, &m, erase_event, &at), ERR_OK);
		while (first_segment(*state).generation < at + 2 &&
		       clock_mono_ms() < deadline)
			clock_sleep_ms(20);
	}
	background_job_stop(&job);
	close_agent(&a);
	assert_int_equal(first_segment(*state).generation, 3);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_purge_is_due_when_its_hours_have_passed),
	    FIXTURE_TEST(the_hours_go_on_after_a_clock_that_was_ahead),
	    FIXTURE_TEST(the_scavenger_makes_a_purge_that_is_due),
	    FIXTURE_TEST(a_withdrawal_leaves_a_later_request_alone),
	    FIXTURE_TEST(a_request_during_a_scavenge_waits_for_the_next),
	    FIXTURE_TEST(only_a_finished_part_counts_after_a_restart),
	    FIXTURE_TEST(a_failed_scavenge_blocks_its_request_but_not_the_next),
	    FIXTURE_TEST(skipped_indexes_count_until_a_later_purge_is_ready),
	    FIXTURE_TEST(a_removal_goes_on_with_the_request_that_replaces_it),
	    FIXTURE_TEST(
		a_removal_that_was_withdrawn_is_not_made_by_the_next_purge),
	    FIXTURE_TEST(nor_by_the_purge_of_a_master_that_knows_no_removals),
	    FIXTURE_TEST(appends_during_a_purge_are_closed_before_its_pause),
	    FIXTURE_TEST(
		erasing_much_of_a_segment_has_it_rewritten_without_a_purge),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
