/* The bounds of the groups' history, with a sample every millisecond. */
#include "config.h"

#include <stdio.h>

#include "cluster-agent/jobs/group_history.h"
#include "lib/array_size.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "store/groups/task.h"
#include "store/process/background_job.h"
#include "tests/unit/fixtures/agent.h"

#define WAIT_MS 120000

static struct group_history *history;
static struct group_sample samples[GROUP_HISTORY_SAMPLES];
static struct background_job *job;
static int64_t deadline;

static void
start(struct node *n)
{
	static const struct job_type fast = {.name = "test",
	    .period_ms = 1,
	    .step = group_history_step,
	    .failure = "test"};

	history = group_history_new(n->f.store);
	job = background_job_start(&fast, history, NULL);
	deadline = clock_mono_ms() + WAIT_MS;
}

static int
teardown(void **state)
{
	background_job_stop(&job);
	group_history_free(&history);
	return node_teardown(state);
}

static void
manage(struct node *n, enum task_kind kind, const char *name)
{
	struct group_json text = {.json = slice_str("{}")};
	struct task t = {.kind = kind,
	    .stream = slice_str("s"),
	    .name = slice_str(name),
	    .who = identity_server()};

	assert_int_equal(group_settings_parse(&t.settings, &text), ERR_OK);
	fixture_change(&n->f, &(struct change){.tasks = &t});
	assert_int_equal(t.outcome, ERR_OK);
}

static size_t
read_samples(const char *name)
{
	assert_true(clock_mono_ms() < deadline);
	return group_history_read(
	    history, slice_str("s"), slice_str(name), samples);
}

static void
new_samples_replace_the_oldest(void **state)
{
	struct node *n = *state;
	size_t i;

	manage(n, TASK_CREATE, "g");
	start(n);
	while (read_samples("g") < ARRAY_SIZE(samples))
		clock_sleep_ms(1);
	fixture_post(&n->f, "s", -1, "abc");
	do {
		clock_sleep_ms(1);
		assert_int_equal(read_samples("g"), ARRAY_SIZE(samples));
		for (i = 1; i < ARRAY_SIZE(samples); i++)
			assert_true(
			    samples[i - 1].backlog <= samples[i].backlog);
	} while (samples[0].backlog != 3);
}

static void
a_group_beyond_the_limit_takes_the_place_of_a_deleted_one(void **state)
{
	struct node *n = *state;
	char name[16];
	int i;

	for (i = 0; i <= GROUP_HISTORY_GROUPS; i++) {
		snprintf(name, sizeof(name), "%04d", i);
		manage(n, TASK_CREATE, name);
	}
	start(n);
	while (read_samples("0000") == 0)
		clock_sleep_ms(1);
	assert_int_equal(read_samples(name), 0);
	manage(n, TASK_DELETE, "0000");
	while (read_samples(name) == 0)
		clock_sleep_ms(1);
	assert_int_equal(read_samples("0000"), 0);
}

#define IN_NODE(test) \
	cmocka_unit_test_setup_teardown(test, node_setup_open, teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    IN_NODE(new_samples_replace_the_oldest),
	    IN_NODE(a_group_beyond_the_limit_takes_the_place_of_a_deleted_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
