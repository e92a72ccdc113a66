/*
 * The writer begins a transaction while the one before it is flushed.
 */
#include "config.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "store/process/store.h"
#include "store/process/writer/submit.h"
#include "tests/unit/fixtures/agent.h"

#define EVENTS 100 /* of an append: enough for a transaction of its own */
#define QUEUED 8   /* appends that wait for both lanes */

/* In place of the C library's, also for Berkeley DB; not in the agent. */
int fdatasync(int fd);
ssize_t pwrite(int fd, const void *p, size_t n, off_t offset);

static struct {
	atomic_bool hangs;   /* flushes wait */
	atomic_bool forgets; /* writes are lost, and the next flush says so */
	atomic_uint flushes, writes;
} disk;

int
fdatasync(int fd)
{
	disk.flushes++;
	while (disk.hangs)
		clock_sleep_ms(1);
	if (!atomic_exchange(&disk.forgets, false))
		return (int)syscall(SYS_fdatasync, fd);
	errno = EIO;
	return -1;
}

ssize_t
pwrite(int fd, const void *p, size_t n, off_t offset)
{
	ssize_t done = disk.forgets && n > EVENTS * sizeof(struct guid)
			   ? (ssize_t)n
			   : syscall(SYS_pwrite64, fd, p, n, offset);

	disk.writes += n > EVENTS * sizeof(struct guid);
	return done;
}

struct left {
	struct new_event events[EVENTS];
	struct append append;
	struct change change;
	enum err result;
	atomic_uint turn; /* of its result among all; 0: it has none yet */
};

static atomic_uint results;

static void
record_result(void *arg, enum err e)
{
	struct left *l = arg;

	l->result = e;
	l->turn = ++results;
}

static struct left *
leave_append(struct node *n, int64_t expected)
{
	struct event ev = {.type = slice_str("t"), .data = slice_str("data")};
	struct left *l = xcalloc(1, sizeof(*l));
	size_t i;

	for (i = 0; i < EVENTS; i++) {
		guid_random(&ev.id);
		assert_int_equal(new_event_init(&l->events[i], &ev), ERR_OK);
	}
	l->append = (struct append){.stream = slice_str("s"),
	    .expected = expected,
	    .events = l->events,
	    .n = EVENTS};
	l->change.appends = &l->append;
	assert_int_equal(
	    submit_change_later(n->f.store, &l->change, record_result, l),
	    ERR_OK);
	return l;
}

static void
await_count(const atomic_uint *count, unsigned int min)
{
	int64_t deadline = clock_mono_ms() + FIXTURE_PATIENCE_MS;

	while (*count < min && clock_mono_ms() < deadline)
		clock_sleep_ms(1);
	if (*count < min)
		disk.hangs = false; /* or the teardown would hang too */
	assert_true(*count >= min);
}

/* Returns when both are committed, and the flush of the first hangs. */
static void
overlap_two(struct node *n, struct left *two[2], bool are_lost)
{
	fixture_post(&n->f, "before", EXPECT_ANY, "a");
	results = disk.flushes = disk.writes = 0;
	disk.hangs = true;
	disk.forgets = are_lost;
	two[0] = leave_append(n, EXPECT_NO_STREAM);
	await_count(&disk.flushes, 1);
	two[1] = leave_append(n, EVENTS - 1);
	await_count(&disk.writes, 2);
}

static void
assert_written_in_order(struct node *n, struct left **all, size_t count)
{
	size_t i, k;

	for (i = 0; i < count; i++) {
		await_count(&all[i]->turn, 1);
		assert_int_equal(all[i]->result, ERR_OK);
		assert_int_equal(all[i]->turn, i + 1);
		assert_int_equal(all[i]->append.first, i * EVENTS);
		for (k = 0; k < EVENTS; k++)
			new_event_fini(&all[i]->events[k]);
		free(all[i]);
	}
	assert_int_equal(fixture_end(&n->f), 1 + count * EVENTS);
	assert_int_equal(fixture_faults(&n->f), 0);
}

static void
neither_is_acknowledged_before_its_own_flush(void **state)
{
	struct left *two[2];
	unsigned int early;

	overlap_two(*state, two, false);
	early = results;
	disk.hangs = false;
	assert_int_equal(early, 0);
	assert_written_in_order(*state, two, 2);
	assert_int_equal(disk.flushes, 2);
}

static void
both_are_written_again_in_order_after_a_failed_flush(void **state)
{
	struct left *two[2];

	overlap_two(*state, two, true);
	disk.hangs = false;
	assert_written_in_order(*state, two, 2);
}

static void
one_commit_group_does_not_take_all_that_wait(void **state)
{
	struct left *all[2 + QUEUED];
	int64_t i;

	overlap_two(*state, all, false);
	for (i = 2; i < 2 + QUEUED; i++)
		all[i] = leave_append(*state, i * EVENTS - 1);
	disk.hangs = false;
	assert_written_in_order(*state, all, 2 + QUEUED);
	assert_in_range(disk.writes, 4, 2 + QUEUED - 1);
}

#define WITH_AGENT(test) \
	cmocka_unit_test_setup_teardown(test, node_setup_open, node_teardown)

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    WITH_AGENT(neither_is_acknowledged_before_its_own_flush),
	    WITH_AGENT(both_are_written_again_in_order_after_a_failed_flush),
	    WITH_AGENT(one_commit_group_does_not_take_all_that_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
