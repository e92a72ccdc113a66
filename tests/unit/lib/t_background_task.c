#include "config.h"

#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/background_task.h"
#include "tests/unit/fixtures/child.h"

#define ROUNDS     10000
#define DEADLINE_S 60

/* A task that tells when it has begun, and ends when it is told to. */
struct held {
	struct background_task task;
	sem_t has_begun, may_end;
	pthread_t thread;
	bool has_ended;
};

static void
run_held(void *arg)
{
	struct held *h = arg;

	h->thread = pthread_self();
	sem_post(&h->has_begun);
	sem_wait(&h->may_end);
	h->has_ended = true;
}

static void
begin_held(struct held *h)
{
	*h = (struct held){.task = {.run = run_held, .arg = h}};
	sem_init(&h->has_begun, 0, 0);
	sem_init(&h->may_end, 0, 0);
	assert_true(background_task_offer(&h->task));
	sem_wait(&h->has_begun);
}

static void
end_held(struct held *h)
{
	sem_post(&h->may_end);
	background_task_wait(&h->task);
	assert_true(h->has_ended);
	sem_destroy(&h->has_begun);
	sem_destroy(&h->may_end);
}

static void
count(void *runs)
{
	++*(unsigned int *)runs;
}

static void
a_task_runs_in_another_thread(void **state)
{
	struct held h;

	(void)state;
	begin_held(&h);
	assert_false(pthread_equal(h.thread, pthread_self()));
	end_held(&h);
}

static void
a_busy_thread_takes_no_other_task(void **state)
{
	unsigned int runs = 0;
	struct background_task other = {.run = count, .arg = &runs};
	struct held h;

	(void)state;
	begin_held(&h);
	assert_false(background_task_offer(&other));
	background_task_wait(&other);
	end_held(&h);
	assert_int_equal(runs, 0);
}

static void
a_task_runs_once_whoever_gets_to_it_first(void **state)
{
	unsigned int i, runs = 0;
	struct background_task task = {.run = count, .arg = &runs};

	(void)state;
	for (i = 1; i <= ROUNDS; i++) {
		assert_true(background_task_offer(&task));
		background_task_wait(&task);
		assert_int_equal(runs, i);
	}
}

static void
the_thread_runs_its_task_before_it_stops(void **state)
{
	unsigned int i, runs = 0;
	struct background_task task = {.run = count, .arg = &runs};

	(void)state;
	for (i = 1; i <= 100; i++) {
		assert_true(background_task_offer(&task));
		background_task_stop_thread();
		assert_int_equal(runs, i);
	}
}

static int
run_one_task(struct child *self, void *unused)
{
	unsigned int runs = 0;
	struct background_task task = {.run = count, .arg = &runs};

	(void)self;
	(void)unused;
	alarm(DEADLINE_S);
	background_task_offer(&task);
	background_task_stop_thread();
	return (int)runs;
}

static void
a_forked_process_has_a_thread_of_its_own(void **state)
{
	struct child child;
	struct held h;

	(void)state;
	begin_held(&h);
	end_held(&h);
	child = child_start(run_one_task, NULL);
	assert_int_equal(child_end(&child), 1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_task_runs_in_another_thread),
	    cmocka_unit_test(a_busy_thread_takes_no_other_task),
	    cmocka_unit_test(a_task_runs_once_whoever_gets_to_it_first),
	    cmocka_unit_test(the_thread_runs_its_task_before_it_stops),
	    cmocka_unit_test(a_forked_process_has_a_thread_of_its_own),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
