/* Verifying a store that changes between any two steps of the check. */
#include "config.h"

#include <db.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>

#include "lib/clock.h"
#include "store/bdb/env.h"
#include "store/bdb/tables/event_ids.h"
#include "store/bdb/tables/indexes.h"
#include "store/bdb/tables/positions.h"
#include "store/maintenance/reclaim.h"
#include "store/maintenance/scavenge.h"
#include "store/write/rows.h"
#include "tests/unit/fixtures/store.h"

#define LONG_EVENTS 2100 /* more than are looked at in one step */
#define STEP_BLOCKS 500  /* of indexes */
#define HOLD_MS     300
#define MISPLACED   "The event at position 1 is not listed there by its stream."

/* What happens to a store before verify begins, and after one of its steps. */
struct story {
	void (*fill)(struct fixture *);
	void (*change)(struct fixture *);
};

struct run {
	struct fixture *f;
	struct story story;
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
		r->story.change(r->f);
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
change_at_each_step(struct story story, txn_body_f *damage, const char *fault)
{
	struct run r = {0};
	void *state = NULL;

	do {
		assert_int_equal(fixture_env_setup(&state), 0);
		r = (struct run){
		    .f = state, .story = story, .change_at = r.change_at + 1};
		story.fill(r.f);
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
	change_at_each_step((struct story){fill_store, change_store}, NULL, "");
}

static void
appends_and_a_scavenge_hide_no_fault(void **state)
{
	(void)state;
	change_at_each_step((struct story){fill_store, change_store},
	    misplace_event, MISPLACED);
}

/* The only block of $ce-zebra is the last that a step looks at. */
static void
fill_categories(struct fixture *f)
{
	char stream[16];
	int i;

	for (i = 1; i < STEP_BLOCKS; i++) {
		snprintf(stream, sizeof(stream), "c%03d-1", i);
		fixture_post(f, stream, EXPECT_ANY, "a");
	}
	fixture_post(f, "zebra-1", EXPECT_ANY, "a");
}

static void
outgrow_block(struct fixture *f)
{
	fixture_fill(f, "zebra-1", INDEX_BLOCK, 5);
}

static void
an_index_that_gets_a_new_block_causes_no_fault(void **state)
{
	(void)state;
	change_at_each_step(
	    (struct story){fill_categories, outgrow_block}, NULL, "");
}

static enum err
leave_gap(struct txn *tx, void *arg)
{
	struct rows rs = {.indexing = NULL};
	struct target t;
	enum err e;

	(void)arg;
	if ((e = rows_begin(&rs, tx)) != ERR_OK ||
	    (e = target_load(tx, &t, slice_str("sparse-1"))) != ERR_OK ||
	    (e = rows_leave_gap(&rs, &t, 10)) != ERR_OK ||
	    (e = rows_save(&rs, &t)) != ERR_OK)
		return e;
	return rows_end(&rs);
}

static void
fill_with_gap(struct fixture *f)
{
	fixture_post(f, "sparse-1", EXPECT_ANY, "a");
	assert_int_equal(fixture_run(f, TXN_WRITE, leave_gap, NULL), ERR_OK);
	fixture_post(f, "sparse-1", EXPECT_ANY, "bc");
}

static void
scavenge_gap(struct fixture *f)
{
	fixture_describe(f, "sparse-1", "{\"$maxCount\": 1}");
	assert_int_equal(scavenge_run(f->env, &(struct scavenge){0}), ERR_OK);
}

static void
a_gap_that_is_scavenged_causes_no_fault(void **state)
{
	(void)state;
	change_at_each_step(
	    (struct story){fill_with_gap, scavenge_gap}, NULL, "");
}

struct slow_write {
	struct env *env;
	sem_t has_written;
};

/* As a master's does while it waits for a majority in vain. */
static enum err
write_and_hold(struct txn *tx, void *arg)
{
	struct slow_write *w = arg;
	const struct guid id = fixture_id('z');
	struct counters unused;
	enum err e = tbl_counters_get_for_update(tx, &unused);

	if (e == ERR_OK)
		e = tbl_event_ids_insert(tx, 2, &id, LONG_EVENTS);
	sem_post(&w->has_written);
	clock_sleep_ms(HOLD_MS);
	return e == ERR_OK ? ERR_NOT_ACKED : e;
}

static void *
write_slowly(void *arg)
{
	struct slow_write *w = arg;

	return txn_run_once(w->env, TXN_WRITE, write_and_hold, w) ==
		       ERR_NOT_ACKED
		   ? w
		   : NULL;
}

static void
a_row_that_stays_uncommitted_causes_no_fault(void **state)
{
	struct run r = {.f = *state};
	struct slow_write w = {.env = r.f->env};
	pthread_t writer;
	void *result;

	fill_store(r.f);
	sem_init(&w.has_written, 0, 0);
	assert_int_equal(pthread_create(&writer, NULL, write_slowly, &w), 0);
	sem_wait(&w.has_written);
	verify(&r, "");
	pthread_join(writer, &result);
	assert_non_null(result);
	sem_destroy(&w.has_written);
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
	    cmocka_unit_test(an_index_that_gets_a_new_block_causes_no_fault),
	    cmocka_unit_test(a_gap_that_is_scavenged_causes_no_fault),
	    FIXTURE_TEST(a_row_that_stays_uncommitted_causes_no_fault),
	    FIXTURE_TEST(a_step_that_deadlocks_counts_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
