/* What the window keeps, and what a sweep must not delete. */
#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/files/files.h"
#include "store/maintenance/continuous_backup/expiry.h"
#include "store/maintenance/continuous_backup/holds.h"
#include "store/maintenance/continuous_backup/sweep.h"
#include "tests/unit/fixtures/store.h"

#define DAY      ((int64_t)24 * 3600 * CLOCK_TICKS_PER_S)
#define DAYS     60
#define WINDOW   7
#define SEGMENTS 4

static bool
has_segment(const struct catalog *c, const struct segment *s)
{
	char name[SEGMENT_NAME_SIZE];

	segment_file_name(name, s);
	return catalog_segment(c, name) != NULL;
}

static void
upload_and_hold(struct catalog *c, size_t holder, const struct segment *all)
{
	char name[SEGMENT_NAME_SIZE];
	size_t i;

	c->revision++;
	for (i = 0; i < SEGMENTS; i++) {
		segment_file_name(name, &all[i]);
		catalog_add_segment(c, name, &(struct blob){0});
	}
	holds_set(c, &c->holders[holder], all, SEGMENTS);
}

/* Each day one segment is rewritten.  A member that is away has day 0's. */
static void
every_snapshot_of_the_window_keeps_its_segments(void **state)
{
	struct segment days[DAYS][SEGMENTS];
	struct catalog c = {0};
	size_t day, i, k;

	(void)state;
	*CATALOG_ADD(&c, timelines) = (struct timeline){.id = 1};
	*CATALOG_ADD(&c, holders) =
	    (struct holder){.timeline = 1, .url = "master"};
	*CATALOG_ADD(&c, holders) =
	    (struct holder){.timeline = 1, .url = "away"};
	for (day = 0; day < DAYS; day++) {
		for (i = 0; i < SEGMENTS; i++)
			days[day][i] = (struct segment){.first = i,
			    .end = i + 1,
			    .hash = {(unsigned char)((day + i) / SEGMENTS)}};
		*CATALOG_ADD(&c, snapshots) = (struct snapshot){.timeline = 1,
		    .revision = c.revision,
		    .sequence = day,
		    .time = (int64_t)day * DAY};
		upload_and_hold(&c, 0, days[day]);
		if (day == 0)
			upload_and_hold(&c, 1, days[0]);
		expiry_apply_window(&c, 1, ((int64_t)day - WINDOW) * DAY - 1);
		for (k = 0; k < c.nsnapshots * SEGMENTS; k++)
			assert_true(has_segment(
			    &c, &days[c.snapshots[k / SEGMENTS].sequence]
				     [k % SEGMENTS]));
	}
	assert_int_equal(c.timelines[0].since, (DAYS - WINDOW - 2) * DAY);
	assert_int_equal(c.nsnapshots, WINDOW + 2);
	assert_true(has_segment(&c, &days[0][0]));
	assert_false(has_segment(&c, &days[DAYS / 2][0]));
	catalog_fini(&c);
}

/*
 * The first snapshot that stays in the window, of five of these ages in days.
 */
static uint64_t
first_kept(const int ages[5])
{
	const int64_t now = clock_now_ticks();
	struct catalog c = {0};
	uint64_t i;

	*CATALOG_ADD(&c, timelines) = (struct timeline){.id = 1};
	for (i = 0; i < 5; i++)
		*CATALOG_ADD(&c, snapshots) = (struct snapshot){
		    .timeline = 1, .sequence = i, .time = now - ages[i] * DAY};
	expiry_apply_window(&c, 1, now - WINDOW * DAY);
	i = c.snapshots[0].sequence;
	catalog_fini(&c);
	return i;
}

static void
a_snapshot_of_a_clock_that_was_behind_displaces_none(void **state)
{
	(void)state;
	assert_int_equal(first_kept((int[]){9, 8, 3, 365, 1}), 1);
	assert_int_equal(first_kept((int[]){9, 8, 365, 2, 1}), 1);
	assert_int_equal(first_kept((int[]){20, 365, 9, 8, 1}), 3);
}

static void
one_of_a_clock_that_was_ahead_expires_with_its_neighbours(void **state)
{
	(void)state;
	assert_int_equal(first_kept((int[]){20, -365, 9, 8, 1}), 3);
}

struct race {
	struct repository repository;
	struct blob blob;
	int edits;
};

/* A catalog_edit_f, during whose first run another node sweeps. */
static enum err
add_while_swept(struct catalog *c, void *arg)
{
	struct race *r = arg;
	struct catalog other = {0};

	if (r->edits++ == 0)
		assert_int_equal(
		    sweep_repository(&r->repository, &other, BUCKET_CURRENT),
		    ERR_OK);
	catalog_fini(&other);
	catalog_add_segment(c, "segment", &r->blob);
	return catalog_admit(&r->repository, c, &r->blob);
}

static void
a_blob_that_a_sweep_has_deleted_is_not_admitted(void **state)
{
	struct fixture *f = *state;
	struct race r = {.repository.bucket.url = f->dir};
	struct catalog c = {0};

	assert_int_equal(repository_open(&r.repository, NULL), ERR_OK);
	assert_int_equal(catalog_create(&r.repository, &c, 1), ERR_OK);
	blob_init(&r.blob, c.epoch);
	assert_int_equal(
	    blob_add(&r.repository, &r.blob, slice_str("x"), false), ERR_OK);
	assert_int_equal(
	    catalog_update(&r.repository, &c, add_while_swept, &r), ERR_BUSY);
	assert_int_equal(r.edits, 2);
	repository_close(&r.repository);
}

static void
blobs_without_a_catalog_are_not_taken_for_garbage(void **state)
{
	struct fixture *f = *state;
	struct repository r = {.bucket.url = f->dir};
	struct catalog c = {0};
	struct blob blob;

	assert_int_equal(repository_open(&r, NULL), ERR_OK);
	assert_int_equal(catalog_load(&r, &c), ERR_NO_EVENT);
	blob_init(&blob, 0);
	assert_int_equal(blob_add(&r, &blob, slice_str("x"), false), ERR_OK);
	assert_int_equal(sweep_repository(&r, &c, BUCKET_CURRENT), ERR_CORRUPT);
	assert_int_equal(catalog_load(&r, &c), ERR_CORRUPT);
	repository_close(&r);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(every_snapshot_of_the_window_keeps_its_segments),
	    cmocka_unit_test(
		a_snapshot_of_a_clock_that_was_behind_displaces_none),
	    cmocka_unit_test(
		one_of_a_clock_that_was_ahead_expires_with_its_neighbours),
	    FIXTURE_TEST(a_blob_that_a_sweep_has_deleted_is_not_admitted),
	    FIXTURE_TEST(blobs_without_a_catalog_are_not_taken_for_garbage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
