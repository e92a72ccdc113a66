/* Closing, rewriting and merging segments. */
#include "config.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/files/aside_folder.h"
#include "lib/files/files.h"
#include "lib/logging/log.h"
#include "store/bdb/segments/block_reader.h"
#include "store/bdb/segments/block_writer.h"
#include "store/bdb/segments/event_log.h"
#include "store/bdb/segments/segment_loader.h"
#include "store/bdb/tables/segments.h"
#include "store/bdb/tables/tbl.h"
#include "store/maintenance/stray_segments.h"
#include "tests/unit/fixtures/model.h"

/* Ten such events fill a block, and a block fills such a segment. */
#define EVENT_BYTES (BLOCK_RUN_BYTES / 10)
#define TINY        (BLOCK_RUN_BYTES / 2)
#define ROOMY       (1000 * BLOCK_RUN_BYTES)

struct census {
	uint64_t segments, events; /* closed ones */
	uint64_t removals, open_rows, files;
	struct segment first;
};

static enum err
count_rows(struct txn *tx, void *arg)
{
	struct census *c = arg;
	struct segment s = {.end = 0};
	enum err e;

	while ((e = tbl_segments_find(tx, s.end, &s)) == ERR_OK) {
		if (c->segments++ == 0)
			c->first = s;
		c->events += s.events;
	}
	if (e == ERR_NO_EVENT)
		e = tbl_segments_count_removals(
		    tx, 0, UINT64_MAX, &c->removals);
	return e == ERR_OK ? tbl_count(tx, TABLE_OPEN_SEGMENT, slice("", 0),
				 &c->open_rows)
			   : e;
}

static bool
count_file(void *n, const char *name)
{
	*(uint64_t *)n +=
	    segment_file_is_named(name) || segment_file_is_draft(name);
	return true;
}

static struct census
census(struct fixture *f)
{
	struct census c = {0};

	assert_int_equal(fixture_run(f, TXN_READ, count_rows, &c), ERR_OK);
	assert_int_equal(files_each(f->dir, count_file, &c.files), 0);
	return c;
}

static void
append(struct fixture *f, struct model *m, size_t n)
{
	model_commit_append(f, m, (struct model_batch){1, n, EVENT_BYTES});
}

/* Each has ten events. */
static void
close_segments(struct fixture *f, struct model *m, size_t n)
{
	append(f, m, 10 * n);
	assert_int_equal(model_reclaim(f, RECLAIM_FULL_SEGMENT, TINY), n);
}

static void
expect_no_garbage(struct fixture *f, struct model *m)
{
	const struct census c = census(f);
	uint64_t at, events = 0;

	for (at = 0; at < m->end; at++)
		events += m->events[at].state != MODEL_REMOVED;
	assert_int_equal(c.events, events);
	assert_int_equal(c.removals, 0);
	assert_int_equal(c.open_rows, 0);
	assert_int_equal(c.files, c.segments);
	assert_int_equal(aside_folder_count(f->dir), 0);
	model_expect(f, m);
}

static void
the_open_segment_is_closed_only_when_it_is_full(void **state)
{
	static struct model m;

	append(*state, &m, 31);
	assert_int_equal(model_reclaim(*state, RECLAIM_FULL_SEGMENT, ROOMY), 0);
	assert_int_equal(model_reclaim(*state, RECLAIM_WORTHWHILE, ROOMY), 0);
	assert_int_equal(model_reclaim(*state, RECLAIM_FULL_SEGMENT, TINY), 3);
	assert_int_equal(census(*state).events, 30);
	assert_int_equal(census(*state).open_rows, 1);
	model_expect(*state, &m);
}

static void
a_nearly_empty_open_segment_is_not_closed_early(void **state)
{
	static struct model m;

	append(*state, &m, 31);
	assert_int_equal(model_reclaim(*state, RECLAIM_OPEN_SEGMENT, ROOMY), 0);
	append(*state, &m, 2 * RECLAIM_MIN_OPEN_BYTES / EVENT_BYTES);
	assert_int_equal(model_reclaim(*state, RECLAIM_OPEN_SEGMENT, ROOMY), 1);
	expect_no_garbage(*state, &m);
}

static enum err
refuse_call(struct env *env)
{
	(void)env;
	return ERR_INVALID;
}

/* A model_body_f. */
static enum err
load_and_exclude(struct txn *tx, struct model *m, void *outcome)
{
	enum err e = event_log_begin_segment(tx);

	if (e == ERR_OK)
		e = model_append(
		    tx, m, (struct model_batch){1, 30, EVENT_BYTES});
	*(enum err *)outcome = segment_loader_exclude(tx->env, refuse_call);
	return e;
}

static void
no_file_is_deleted_while_a_move_writes_a_segment(void **state)
{
	static struct model m;
	struct fixture *f = *state;
	enum err meanwhile;

	assert_int_equal(
	    model_run(f, &m, load_and_exclude, &meanwhile), ERR_OK);
	assert_int_equal(meanwhile, ERR_TAKEN);
	assert_int_equal(
	    segment_loader_exclude(f->env, stray_segments_sweep), ERR_OK);
	expect_no_garbage(f, &m);
}

static void
a_segment_is_rewritten_unasked_once_a_fifth_is_garbage(void **state)
{
	static struct model m;

	close_segments(*state, &m, 2);
	model_commit_change(*state, &m, 0, 1, MODEL_REMOVED);
	assert_int_equal(model_reclaim(*state, RECLAIM_WORTHWHILE, TINY), 0);
	model_commit_change(*state, &m, 1, 2, MODEL_REMOVED);
	assert_int_equal(model_reclaim(*state, RECLAIM_FULL_SEGMENT, TINY), 0);
	assert_int_equal(model_reclaim(*state, RECLAIM_WORTHWHILE, TINY), 1);
	assert_int_equal(census(*state).first.generation, 2);
	expect_no_garbage(*state, &m);
}

static void
reclaiming_everything_leaves_no_removal(void **state)
{
	static struct model m;

	close_segments(*state, &m, 2);
	append(*state, &m, 13);
	model_commit_change(*state, &m, 3, 4, MODEL_ERASED);
	model_commit_change(*state, &m, 10, 21, MODEL_REMOVED);
	model_commit_change(*state, &m, 32, 33, MODEL_REMOVED);
	model_reclaim(*state, RECLAIM_EVERYTHING, TINY);
	expect_no_garbage(*state, &m);
	assert_int_equal(model_reclaim(*state, RECLAIM_EVERYTHING, TINY), 0);
}

static atomic_bool is_clock_racing;
static _Thread_local time_t gained_s;

/* In place of the C library's.  While it races, each look is a second later. */
int
clock_gettime(clockid_t clock, struct timespec *t)
{
	const int r = (int)syscall(SYS_clock_gettime, clock, t);

	if (is_clock_racing && clock == CLOCK_MONOTONIC)
		t->tv_sec += ++gained_s;
	return r;
}

static void
turns_that_end_after_one_row_leave_nothing_behind(void **state)
{
	static struct model m;

	close_segments(*state, &m, 2);
	append(*state, &m, 30);
	model_commit_change(*state, &m, 5, 25, MODEL_REMOVED);
	is_clock_racing = true;
	model_reclaim(*state, RECLAIM_EVERYTHING, ROOMY);
	is_clock_racing = false;
	expect_no_garbage(*state, &m);
}

static void
a_segment_may_lose_all_its_events(void **state)
{
	static struct model m;

	model_commit_append(*state, &m, (struct model_batch){1, 600, 10});
	model_reclaim(*state, RECLAIM_EVERYTHING, ROOMY);
	model_commit_change(*state, &m, 0, m.end, MODEL_REMOVED);
	assert_int_equal(model_reclaim(*state, RECLAIM_WORTHWHILE, ROOMY), 1);
	expect_no_garbage(*state, &m);
	append(*state, &m, 1);
	model_expect(*state, &m);
}

static void
eight_small_neighbours_become_one_segment(void **state)
{
	static struct model m;

	close_segments(*state, &m, 7);
	assert_int_equal(model_reclaim(*state, RECLAIM_WORTHWHILE, ROOMY), 0);
	close_segments(*state, &m, 1);
	assert_int_equal(model_reclaim(*state, RECLAIM_WORTHWHILE, ROOMY), 1);
	assert_int_equal(census(*state).segments, 1);
	expect_no_garbage(*state, &m);
}

/* What a test does between the steps of a reclaim. */
struct meddler {
	struct fixture *f;
	struct model *m;
	unsigned int nth, calls;
};

static enum err
put_merged_until_halted(struct txn *tx, void *arg)
{
	const struct meddler *d = arg;
	struct segment s;
	uint64_t at;
	enum err e;

	env_set_fault(tx->env, d->nth, EIO);
	e = tbl_segments_put(tx, &(struct segment){.end = d->m->end});
	env_set_fault(tx->env, 0, 0);
	for (at = 0; at < d->m->end; at++)
		assert_int_equal(tbl_segments_find(tx, at, &s), ERR_OK);
	return e;
}

static void
each_position_has_a_segment_at_every_step_of_a_merge(void **state)
{
	static struct model m;
	struct meddler d = {.m = &m, .nth = 1};

	close_segments(*state, &m, 4);
	log_init("test", LOG_LEVEL_ERROR + 1);
	while (fixture_run(*state, TXN_WRITE, put_merged_until_halted, &d) ==
	       ERR_IO)
		d.nth++;
	assert_true(d.nth > 4);
	assert_int_equal(census(*state).segments, 1);
}

/* The first block has been copied by the third call. */
static bool
remove_copied_events(void *arg)
{
	struct meddler *d = arg;

	if (++d->calls == 3)
		model_commit_change(d->f, d->m, 0, 5, MODEL_REMOVED);
	return true;
}

static void
a_removal_that_comes_during_a_rewrite_is_kept(void **state)
{
	static struct model m;
	struct meddler d = {*state, &m, .calls = 0};
	struct reclaim r = {RECLAIM_FULL_SEGMENT, 2 * BLOCK_RUN_BYTES,
	    remove_copied_events, .arg = &d};

	append(d.f, &m, 30);
	model_commit_change(d.f, &m, 2, 3, MODEL_ERASED);
	assert_int_equal(reclaim_run(d.f->env, &r), ERR_OK);
	assert_int_equal(r.segments, 1);
	assert_int_equal(census(d.f).removals, 5);
	model_expect(d.f, &m);
}

/* The ids stay, so the numbers go on. */
static enum err
empty_log(struct txn *tx, struct model *m, void *unused)
{
	enum err e = ERR_OK;

	(void)unused;
	while (m->end > 0 && e == ERR_OK)
		e = model_change(tx, m, --m->end, MODEL_REMOVED);
	if (e == ERR_OK)
		e = event_log_flush(tx);
	return e == ERR_OK ? block_writer_truncate(tx) : e;
}

static bool
start_again_at_nth_call(void *arg)
{
	struct meddler *d = arg;

	if (++d->calls == d->nth) {
		assert_int_equal(
		    model_run(d->f, d->m, empty_log, NULL), ERR_OK);
		model_commit_append(
		    d->f, d->m, (struct model_batch){2, 100, 1});
	}
	return true;
}

static void
a_segment_of_a_log_that_has_started_again_is_dropped(void **state)
{
	static struct model m;
	struct meddler d = {.f = *state, .m = &m};
	struct reclaim r = {
	    RECLAIM_EVERYTHING, TINY, start_again_at_nth_call, .arg = &d};

	for (d.nth = 1; d.nth <= 3; d.nth++) {
		assert_int_equal(model_run(d.f, &m, empty_log, NULL), ERR_OK);
		d.calls = 0;
		append(d.f, &m, 20);
		assert_int_equal(reclaim_run(d.f->env, &r), ERR_BUSY);
		model_reclaim(d.f, RECLAIM_EVERYTHING, TINY);
		expect_no_garbage(d.f, &m);
	}
}

static bool
refuse(void *unused)
{
	(void)unused;
	return false;
}

static void
a_reclaim_that_is_told_to_stop_leaves_no_file(void **state)
{
	struct reclaim r = {.scope = RECLAIM_EVERYTHING, .proceed = refuse};
	struct fixture *f = *state;
	static struct model m;

	append(f, &m, 20);
	assert_int_equal(reclaim_run(f->env, &r), ERR_UNAVAILABLE);
	assert_int_equal(census(f).files, 0);
	model_expect(f, &m);
}

static void *
reclaim_everything(void *fixture)
{
	model_reclaim(fixture, RECLAIM_EVERYTHING, ROOMY);
	return NULL;
}

/* Its block still has event 5, whose removal is deleted meanwhile. */
static enum err
read_across_rewrite(struct txn *tx, void *arg)
{
	const struct meddler *d = arg;
	struct block_record r;
	pthread_t thread;

	assert_int_equal(event_log_get(tx, 0, &r), ERR_OK);
	assert_int_equal(
	    pthread_create(&thread, NULL, reclaim_everything, d->f), 0);
	pthread_join(thread, NULL);
	assert_int_equal(event_log_get(tx, 5, &r), ERR_NO_EVENT);
	return model_compare(tx, d->m);
}

static void
a_reader_of_a_replaced_block_sees_no_removed_event(void **state)
{
	static struct model m;
	struct meddler d = {.f = *state, .m = &m};

	close_segments(d.f, &m, 2);
	model_commit_change(d.f, &m, 1, 2, MODEL_ERASED);
	model_commit_change(d.f, &m, 5, 6, MODEL_REMOVED);
	assert_int_equal(
	    fixture_run(d.f, TXN_READ, read_across_rewrite, &d), ERR_OK);
	expect_no_garbage(d.f, &m);
}

/* A txn_body_f: the one that has its first position. */
static enum err
find_segment(struct txn *tx, void *arg)
{
	struct segment *s = arg;

	return tbl_segments_find(tx, s->first, s);
}

static void
damage_segment(struct fixture *f, uint64_t position)
{
	struct segment s = {.first = position};
	char name[SEGMENT_NAME_SIZE], *path;

	assert_int_equal(fixture_run(f, TXN_READ, find_segment, &s), ERR_OK);
	segment_file_name(name, &s);
	path = xasprintf("%s/%s", f->dir, name);
	assert_int_equal(truncate(path, 4096), 0);
	free(path);
	log_init("test", LOG_LEVEL_ERROR + 1);
}

static void
a_damaged_segment_does_not_keep_others_from_being_rewritten(void **state)
{
	struct reclaim r = {.scope = RECLAIM_EVERYTHING, .segment_bytes = TINY};
	struct fixture *f = *state;
	static struct model m;

	close_segments(f, &m, 2);
	model_commit_change(f, &m, 9, 11, MODEL_REMOVED);
	damage_segment(f, 0);
	assert_int_equal(reclaim_run(f->env, &r), ERR_OK);
	assert_true(r.damaged == 1 && r.segments == 1);
	assert_int_equal(census(f).removals, 1);
}

/* All seven would become one.  The first, the fourth and the last are damaged.
 */
static void
the_neighbours_of_damaged_segments_are_merged_without_them(void **state)
{
	struct reclaim r = {
	    .scope = RECLAIM_EVERYTHING, .segment_bytes = ROOMY};
	struct fixture *f = *state;
	static struct model m;
	uint64_t at;

	close_segments(f, &m, 7);
	for (at = 0; at < m.end; at += 10)
		model_commit_change(f, &m, at, at + 1, MODEL_REMOVED);
	for (at = 0; at < m.end; at += 30)
		damage_segment(f, at);
	assert_int_equal(reclaim_run(f->env, &r), ERR_OK);
	assert_int_equal(r.damaged, 3);
	assert_int_equal(r.segments, 2);
	assert_int_equal(census(f).segments, 5);
	assert_int_equal(census(f).removals, 3);
}

/* A purge can complete then. */
static void
a_damaged_neighbour_without_garbage_leaves_no_removal(void **state)
{
	struct reclaim r = {
	    .scope = RECLAIM_EVERYTHING, .segment_bytes = ROOMY};
	struct fixture *f = *state;
	static struct model m;

	close_segments(f, &m, 3);
	model_commit_change(f, &m, 0, 1, MODEL_REMOVED);
	model_commit_change(f, &m, 20, 21, MODEL_ERASED);
	damage_segment(f, 10);
	assert_int_equal(reclaim_run(f->env, &r), ERR_OK);
	assert_int_equal(r.damaged, 0);
	assert_int_equal(census(f).removals, 0);
}

/* Two closed segments to be merged, and a block and a tail to be closed. */
static void
make_garbage(struct fixture *f, struct model *m)
{
	close_segments(f, m, 2);
	append(f, m, 11);
	model_commit_change(f, m, 5, 12, MODEL_REMOVED);
	model_commit_change(f, m, 19, 21, MODEL_ERASED);
	model_commit_change(f, m, 25, 26, MODEL_REMOVED);
}

static void
a_replaced_segment_is_kept_if_its_successor_is_lost(void **state)
{
	struct reclaim r = {.scope = RECLAIM_EVERYTHING, .segment_bytes = TINY};
	char name[SEGMENT_NAME_SIZE];
	struct fixture *f = *state;
	static struct model m;
	struct census c;

	close_segments(f, &m, 1);
	model_commit_change(f, &m, 0, 1, MODEL_REMOVED);
	assert_int_equal(reclaim_run(f->env, &r), ERR_OK);
	c = census(f);
	segment_file_name(name, &c.first);
	fixture_lose_file(f, name);
	assert_int_equal(stray_segments_sweep(f->env), ERR_OK);
	assert_int_equal(aside_folder_count(f->dir), 1);
}

/* It stands for a crash too: each step is a transaction, or a whole file. */
static void
a_failure_at_any_step_loses_nothing_and_is_made_up_for(void **state)
{
	struct reclaim r = {
	    .scope = RECLAIM_EVERYTHING, .segment_bytes = ROOMY};
	struct fixture *f = *state;
	static struct model m;
	unsigned int nth = 0;
	enum err e;

	log_init("test", LOG_LEVEL_ERROR + 1);
	do {
		assert_int_equal(model_run(f, &m, empty_log, NULL), ERR_OK);
		make_garbage(f, &m);
		env_set_fault(f->env, ++nth, EIO);
		if ((e = reclaim_run(f->env, &r)) == ERR_OK)
			e = stray_segments_sweep(f->env);
		env_set_fault(f->env, 0, 0);
		assert_true(e == ERR_OK || e == ERR_IO);
		assert_int_equal(stray_segments_sweep(f->env), ERR_OK);
		block_reader_close_all();
		model_expect(f, &m);
		model_reclaim(f, RECLAIM_EVERYTHING, ROOMY);
		expect_no_garbage(f, &m);
	} while (e != ERR_OK);
	assert_true(nth > 100);
}

/* It stops the run once that has finished with a segment. */
static bool
has_no_progress(void *reclaim)
{
	return ((struct reclaim *)reclaim)->ratio <= 0;
}

static void
progress_is_measured_in_bytes(void **state)
{
	static struct model m;
	struct fixture *f = *state;
	struct reclaim r = {.scope = RECLAIM_WORTHWHILE,
	    .segment_bytes = TINY,
	    .proceed = has_no_progress,
	    .arg = &r};

	close_segments(f, &m, 1);
	append(f, &m, 90);
	model_reclaim(f, RECLAIM_EVERYTHING, ROOMY);
	assert_int_equal(census(f).segments, 2);
	assert_int_equal(reclaim_run(f->env, &r), ERR_UNAVAILABLE);
	assert_in_range((int)(100 * r.ratio), 5, 15);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(the_open_segment_is_closed_only_when_it_is_full),
	    FIXTURE_TEST(
		a_segment_is_rewritten_unasked_once_a_fifth_is_garbage),
	    FIXTURE_TEST(a_nearly_empty_open_segment_is_not_closed_early),
	    FIXTURE_TEST(no_file_is_deleted_while_a_move_writes_a_segment),
	    FIXTURE_TEST(reclaiming_everything_leaves_no_removal),
	    FIXTURE_TEST(turns_that_end_after_one_row_leave_nothing_behind),
	    FIXTURE_TEST(a_segment_may_lose_all_its_events),
	    FIXTURE_TEST(eight_small_neighbours_become_one_segment),
	    FIXTURE_TEST(each_position_has_a_segment_at_every_step_of_a_merge),
	    FIXTURE_TEST(a_removal_that_comes_during_a_rewrite_is_kept),
	    FIXTURE_TEST(a_segment_of_a_log_that_has_started_again_is_dropped),
	    FIXTURE_TEST(a_reclaim_that_is_told_to_stop_leaves_no_file),
	    FIXTURE_TEST(a_reader_of_a_replaced_block_sees_no_removed_event),
	    FIXTURE_TEST(
		a_damaged_segment_does_not_keep_others_from_being_rewritten),
	    FIXTURE_TEST(
		the_neighbours_of_damaged_segments_are_merged_without_them),
	    FIXTURE_TEST(a_damaged_neighbour_without_garbage_leaves_no_removal),
	    FIXTURE_TEST(
		a_failure_at_any_step_loses_nothing_and_is_made_up_for),
	    FIXTURE_TEST(a_replaced_segment_is_kept_if_its_successor_is_lost),
	    FIXTURE_TEST(progress_is_measured_in_bytes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
