#include "config.h"

#include "lib/files/files.h"
#include "store/bdb/segments/check_ahead.h"
#include "store/bdb/tables/segments.h"
#include "tests/unit/fixtures/model.h"

#define SEGMENTS (CHECK_AHEAD_SEGMENTS + 2)

/* A txn_body_f. */
static enum err
plan_all(struct txn *tx, void *arg)
{
	struct planned_check *plan = arg;
	enum err e = ERR_OK;
	uint64_t at;

	for (at = 0; at < SEGMENTS && e == ERR_OK; at++)
		e = tbl_segments_find(tx, at, &plan[at].segment);
	return e;
}

static void
count_damage(void *n, const struct segment_damage *damage)
{
	(void)damage;
	++*(int *)n;
}

static void
a_distant_segment_is_not_read_until_the_caller_nears_it(void **state)
{
	static struct model m;
	static struct planned_check plan[SEGMENTS];
	const struct segment *last = &plan[SEGMENTS - 1].segment;
	struct fixture *f = *state;
	int damaged = 0;
	const struct segment_check how = {
	    .on_damage = count_damage, .arg = &damaged};
	char name[SEGMENT_NAME_SIZE];
	struct check_ahead *a;

	while (m.end < SEGMENTS) {
		model_commit_append(f, &m, (struct model_batch){1, 1, 100});
		model_reclaim(f, RECLAIM_EVERYTHING, 0);
	}
	assert_int_equal(fixture_run(f, TXN_READ, plan_all, plan), ERR_OK);
	a = check_ahead_start(f->dir, plan, SEGMENTS);
	assert_int_equal(check_ahead_take(a, &plan[0].segment, &how), ERR_OK);
	model_expect(f, &m);
	segment_file_name(name, last);
	fixture_lose_file(f, name);
	assert_int_equal(check_ahead_take(a, last, &how), ERR_CORRUPT);
	assert_int_equal(damaged, 1);
	check_ahead_free(&a);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(
		a_distant_segment_is_not_read_until_the_caller_nears_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
