#include "config.h"

#include <stdio.h>

#include "lib/identity.h"
#include "store/bdb/env.h"
#include "store/process/writer/commit_group.h"
#include "store/process/writer/prefetch.h"
#include "tests/unit/fixtures/store.h"

#define STREAMS 4000
#define APPENDS 40 /* of a commit group, to streams all over the tables */
#define EVENTS  3  /* of each, which no number of threads divides */

/* The neighbour of each page that splits, and the ends of tables. */
#define MAX_UNFORESEEN (APPENDS + 20)

struct order {
	char stream[20];
	struct new_event events[EVENTS];
	struct append append;
	struct change change;
	struct job job;
};

/* Each event has a correlation id and a tag of its own. */
static void
make_order(struct order *o, int number)
{
	struct event ev = {.type = slice_str("t"), .data = slice_str("{}")};
	char metadata[100];
	int i;

	snprintf(o->stream, sizeof(o->stream), "order-%d", number);
	for (i = 0; i < EVENTS; i++) {
		snprintf(metadata, sizeof(metadata),
		    "{\"$correlationId\":\"%d.%d\",\"$tags\":[\"t:%d.%d\"]}",
		    number, i, number, i);
		ev.metadata = slice_str(metadata);
		event_set_flags(&ev, true);
		guid_random(&ev.id);
		assert_int_equal(new_event_init(&o->events[i], &ev), ERR_OK);
	}
	o->append = (struct append){.stream = slice_str(o->stream),
	    .who = identity_server(),
	    .expected = EXPECT_ANY,
	    .events = o->events,
	    .n = EVENTS};
	o->change = (struct change){.appends = &o->append};
	o->job = commit_group_job(&o->change);
}

static void
write_order(struct fixture *f, struct order *o)
{
	int i;

	assert_int_equal(fixture_write(f, &o->append), ERR_OK);
	for (i = 0; i < EVENTS; i++)
		new_event_fini(&o->events[i]);
}

static uint64_t
count_misses(struct fixture *f)
{
	struct env_stat stat;

	assert_int_equal(env_stat(f->env, &stat), ERR_OK);
	return stat.cache_misses;
}

/* The pages that the appends themselves miss, starting with an empty cache. */
static uint64_t
write_cold(struct fixture *f, bool prefetches)
{
	struct order orders[APPENDS];
	struct job *jobs[APPENDS];
	struct commit_group group = {.jobs = jobs};
	uint64_t before;
	int i;

	for (i = 0; i < 2; i++) { /* the first recovery reads pages */
		assert_int_equal(env_checkpoint(f->env, 0), ERR_OK);
		fixture_env_close(f);
		assert_int_equal(fixture_env_open(f), ERR_OK);
	}
	for (i = 0; i < APPENDS; i++) {
		make_order(&orders[i], i * (STREAMS / APPENDS));
		assert_true(commit_group_add(&group, &orders[i].job));
	}
	if (prefetches)
		prefetch_rows(f->env, &group);
	before = count_misses(f);
	for (i = 0; i < APPENDS; i++)
		write_order(f, &orders[i]);
	return count_misses(f) - before;
}

static void
appends_find_their_pages_in_the_cache(void **state)
{
	struct fixture *f = *state;
	struct order o;
	int i;

	for (i = 0; i < STREAMS; i++) {
		make_order(&o, i);
		write_order(f, &o);
	}
	assert_in_range(write_cold(f, false), 3 * MAX_UNFORESEEN, UINT32_MAX);
	assert_in_range(write_cold(f, true), 0, MAX_UNFORESEEN);
}

static uint64_t
count_lookups(struct fixture *f, const struct commit_group *group)
{
	struct env_stat before, after;

	assert_int_equal(env_stat(f->env, &before), ERR_OK);
	prefetch_rows(f->env, group);
	assert_int_equal(env_stat(f->env, &after), ERR_OK);
	return after.cache_hits - before.cache_hits;
}

static void
rows_that_were_just_written_are_not_looked_up(void **state)
{
	struct fixture *f = *state;
	struct order earlier, orders[APPENDS];
	struct job *jobs[APPENDS];
	struct commit_group group = {.jobs = jobs};
	int i;

	for (i = 0; i < APPENDS; i++) {
		make_order(&earlier, i);
		write_order(f, &earlier);
		make_order(&orders[i], i);
		assert_true(commit_group_add(&group, &orders[i].job));
	}
	assert_in_range(count_lookups(f, &group), 0, APPENDS);
	for (i = 0; i < APPENDS; i++)
		write_order(f, &orders[i]);
}

static void
a_stray_read_does_not_turn_it_on(void **state)
{
	(void)state;
	assert_false(prefetch_pays(PREFETCH_MIN_EVENTS, 1));
	assert_true(prefetch_pays(PREFETCH_MIN_EVENTS, PREFETCH_MIN_EVENTS));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(appends_find_their_pages_in_the_cache),
	    FIXTURE_TEST(rows_that_were_just_written_are_not_looked_up),
	    cmocka_unit_test(a_stray_read_does_not_turn_it_on),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
