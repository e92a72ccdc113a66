#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/clock.h"
#include "lib/mutex.h"
#include "tests/unit/fixtures/child.h"

struct fixture {
	struct mutex mutex;
	pthread_cond_t cond;
	bool is_sleeping, may_proceed;
	bool was_held; /* by the thread that slept, when it woke */
};

static void
begin(struct fixture *f)
{
	*f = (struct fixture){.may_proceed = false};
	mutex_init(&f->mutex);
	clock_cond_init(&f->cond);
}

static void
end(struct fixture *f)
{
	pthread_cond_destroy(&f->cond);
	mutex_fini(&f->mutex);
}

static void *
check_from_elsewhere(void *arg)
{
	return mutex_is_held(arg) ? arg : NULL;
}

static void
it_is_held_by_the_thread_that_locked_it(void **state)
{
	struct fixture f;
	pthread_t other;
	void *seen;

	(void)state;
	begin(&f);
	assert_false(mutex_is_held(&f.mutex));
	mutex_lock(&f.mutex);
	assert_true(mutex_is_held(&f.mutex));
	assert_int_equal(
	    pthread_create(&other, NULL, check_from_elsewhere, &f.mutex), 0);
	pthread_join(other, &seen);
	assert_null(seen);
	mutex_unlock(&f.mutex);
	assert_false(mutex_is_held(&f.mutex));
	end(&f);
}

static void *
sleep_on_it(void *arg)
{
	struct fixture *f = arg;

	mutex_lock(&f->mutex);
	f->is_sleeping = true;
	pthread_cond_broadcast(&f->cond);
	while (!f->may_proceed)
		mutex_wait(&f->mutex, &f->cond);
	f->was_held = mutex_is_held(&f->mutex);
	mutex_unlock(&f->mutex);
	return NULL;
}

static void
who_sleeps_on_it_has_it_again_afterwards(void **state)
{
	struct fixture f;
	pthread_t other;

	(void)state;
	begin(&f);
	assert_int_equal(pthread_create(&other, NULL, sleep_on_it, &f), 0);
	mutex_lock(&f.mutex);
	while (!f.is_sleeping)
		mutex_wait_until(&f.mutex, &f.cond, clock_mono_ms() + 10000);
	assert_true(mutex_is_held(&f.mutex));
	f.may_proceed = true;
	pthread_cond_broadcast(&f.cond);
	mutex_unlock(&f.mutex);
	pthread_join(other, NULL);
	assert_true(f.was_held);
	end(&f);
}

static void
a_sleep_ends_when_its_time_is_up(void **state)
{
	struct fixture f;
	int64_t until = clock_mono_ms() + 5;

	(void)state;
	begin(&f);
	mutex_lock(&f.mutex);
	while (mutex_wait_until(&f.mutex, &f.cond, until))
		continue;
	assert_true(clock_mono_ms() >= until);
	assert_true(mutex_is_held(&f.mutex));
	mutex_unlock(&f.mutex);
	end(&f);
}

static void
lock_twice(void *arg)
{
	mutex_lock(arg);
	mutex_lock(arg);
}

static void
wait_without_it(void *arg)
{
	struct fixture *f = arg;

	mutex_wait_until(&f->mutex, &f->cond, 0);
}

static void
unlock(void *arg)
{
	mutex_unlock(arg);
}

static void
to_use_it_wrongly_is_an_assertion(void **state)
{
	struct fixture f;

	(void)state;
	begin(&f);
	assert_true(child_fails_assertion(lock_twice, &f.mutex));
	assert_true(child_fails_assertion(unlock, &f.mutex));
	assert_true(child_fails_assertion(wait_without_it, &f));
	end(&f);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(it_is_held_by_the_thread_that_locked_it),
	    cmocka_unit_test(who_sleeps_on_it_has_it_again_afterwards),
	    cmocka_unit_test(a_sleep_ends_when_its_time_is_up),
	    cmocka_unit_test(to_use_it_wrongly_is_an_assertion),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
