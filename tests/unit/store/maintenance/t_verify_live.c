/* Verifying a store that changes between any two steps of the check. */
#include "config.h"

#include <db.h>
#include <stdio.h>

#include "store/bdb/env.h"
#include "store/bdb/tables/positions.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/scavenge.h"
#include "tests/unit/fixtures/store.h"

#define LONG_EVENTS 2100 /* more than are looked at in one step */
#define MISPLACED   "The event at position 1 is not listed there by its stream."

struct run {
	struct fixture *f;
	uint64_t work;
	unsigned int steps, change_at;
	char fault[512]; /* the last */
};

static void
fill_store(struct fixture *f)
{
	fixture_post(f, "short-1", EXPECT_ANY, "abc");
	fixture_fill(f, "long-1", LONG_EVENTS, 5);
	fixture_post(f, "doomed-1", EXPECT_ANY, "abc");
}

static void
change_store(struct fixture *f)
{
	struct reclaim all = {.scope = RECLAIM_EVERYTHING};

	fixture_fill(f, "short-1", POSITIONS_PER_ROW, 5);
	fixture_post(f, "new-1", EXPECT_ANY, "a");
	fixture_describe(f, "long-1", "{\"$tb\": 100}");
	fixture_post(f, "doomed-1", EXPECT_ANY, "defg");
	fixture_delete(f, "doomed-1", APPEND_HARD_DELETE, EXPECT_ANY);
	assert_int_equal(scavenge_run(f->env, &(struct scavenge){0}), ERR_OK);
	assert_int_equal(reclaim_run(f->env, &all), ERR_OK);
}

static void
count_step(void *arg, const struct verify *v)
{
	struct run *r = arg;

	if (v->work > r->work && ++r->steps == r->change_at)
		change_store(r->f);
	r->work = v->work;
}

static void
note_fault(void *arg, const char *sentence)
{
	struct run *r = arg;

	snprintf(r->fault, sizeof(r->fault), "%s", sentence);
}

static struct verify
verify(struct run *r, const char *fault)
{
	struct verify v = {
	    .on_fault = note_fault, .on_progress = count_step, .arg = r};

	assert_int_equal(verify_env(r->f->env, &v), ERR_OK);
	assert_string_equal(r->fault, fault);
	assert_int_equal(v.faults, fault[0] != '\0');
	return v;
}

static enum err
misplace_event(struct txn *tx, void *arg)
{
	struct positions_row *row;
	const enum err e = tbl_positions_get(tx, 1, 0, &row);

	(void)arg;
	if (e == ERR_OK) {
		row->positions[1] = 2;
		row->is_dirty = true;
	}
	return e;
}

static void
change_at_each_step(txn_body_f *damage, const char *fault)
{
	struct run r = {0};
	void *state = NULL;

	do {
		assert_int_equal(fixture_env_setup(&state), 0);
		r = (struct run){.f = state, .change_at = r.change_at + 1};
		fill_store(r.f);
		if (damage != NULL)
			fixture_run(r.f, TXN_WRITE, damage, NULL);
		verify(&r, fault);
		fixture_env_teardown(&state);
	} while (r.change_at < r.steps);
	assert_true(r.steps > 5);
}

static void
appends_and_a_scavenge_cause_no_fault(void **state)
{
	(void)state;
	change_at_each_step(NULL, "");
}

static void
appends_and_a_scavenge_hide_no_fault(void **state)
{
	(void)state;
	change_at_each_step(misplace_event, MISPLACED);
}

/* A second pass would add to the work. */
static void
a_step_that_deadlocks_counts_once(void **state)
{
	struct run r = {.f = *state};
	unsigned int nth;
	uint64_t work;

	fill_store(r.f);
	change_store(r.f);
	work = verify(&r, "").all_work;
	for (nth = 1; nth < 600; nth += 3) {
		env_set_fault(r.f->env, nth, DB_LOCK_DEADLOCK);
		assert_int_equal(verify(&r, "").all_work, work);
	}
	env_set_fault(r.f->env, 0, 0);
	fixture_run(r.f, TXN_WRITE, misplace_event, NULL);
	assert_true(verify(&r, MISPLACED).all_work > work);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(appends_and_a_scavenge_cause_no_fault),
	    cmocka_unit_test(appends_and_a_scavenge_hide_no_fault),
	    FIXTURE_TEST(a_step_that_deadlocks_counts_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
