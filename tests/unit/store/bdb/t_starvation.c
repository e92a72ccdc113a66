/*
 * Many readers of the one page that a writer keeps changing.  If they spun, or
 * always passed it, it would never finish.  A limit on CPU time ends that.
 */
#include "config.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/resource.h>

#include "store/bdb/tables/streams.h"
#include "tests/unit/fixtures/store.h"

#define CPU_SECONDS 200
#define READERS     48
#define READS_EACH  5000

struct reader {
	struct fixture *fixture;
	txn_body_f *read;
	pthread_t thread;
	atomic_bool is_done;
	enum err outcome;
};

static enum err
look_up(struct txn *tx, void *arg)
{
	struct stream_record record;

	(void)arg;
	return tbl_streams_get(tx, slice_str("s"), &record);
}

static enum err
skip_stream(void *arg, struct slice name, const struct stream_record *record)
{
	(void)arg;
	(void)name;
	(void)record;
	return ERR_OK;
}

static enum err
list(struct txn *tx, void *arg)
{
	const struct tbl_streams_walk walk = {.each = skip_stream};

	(void)arg;
	return tbl_streams_each(tx, &walk);
}

static void *
read_on(void *arg)
{
	struct reader *r = arg;
	unsigned int i;

	for (i = 0; i < READS_EACH && r->outcome == ERR_OK; i++)
		r->outcome = fixture_run(r->fixture, TXN_READ, r->read, NULL);
	atomic_store(&r->is_done, true);
	return NULL;
}

/* On one processor, most readers are preempted at any moment. */
static void
write_among_readers(struct fixture *f, txn_body_f *read)
{
	struct reader readers[READERS] = {0}, *r;
	cpu_set_t all, one;

	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
	assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
	assert_int_equal(fixture_fill(f, "s", 1, 1).outcome, ERR_OK);
	for (r = readers; r < readers + READERS; r++) {
		r->fixture = f;
		r->read = read;
		assert_int_equal(
		    pthread_create(&r->thread, NULL, read_on, r), 0);
	}
	for (r = readers; r < readers + READERS; r++) {
		while (!atomic_load(&r->is_done))
			assert_int_equal(
			    fixture_fill(f, "s", 1, 1).outcome, ERR_OK);
		pthread_join(r->thread, NULL);
		assert_int_equal(r->outcome, ERR_OK);
	}
	assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
}

static void
a_writer_and_many_lookups_all_finish(void **state)
{
	write_among_readers(*state, look_up);
}

static void
a_writer_and_many_cursors_all_finish(void **state)
{
	write_among_readers(*state, list);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    FIXTURE_TEST(a_writer_and_many_lookups_all_finish),
	    FIXTURE_TEST(a_writer_and_many_cursors_all_finish),
	};
	const struct rlimit limit = {CPU_SECONDS, CPU_SECONDS};

	if (setrlimit(RLIMIT_CPU, &limit) != 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
