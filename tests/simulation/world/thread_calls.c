/*
 * thread_calls - POSIX threads and sleeping, on top of the scheduler.
 */
#include "config.h"

#include <errno.h>
#include <string.h>

#include "lib/mutex.h"
#include "tests/simulation/world/machine.h"
#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"

#define MAX_PREEMPTION (4 * MS)

/* What a pthread_mutex_t holds here.  A pthread_cond_t holds a wait queue. */
struct lock {
	struct wait_queue waiters;
	bool is_locked;
	struct mutex *outer; /* the one of lib/mutex.h that it is in, or NULL */
};
static_assert(sizeof(struct lock) <= sizeof(pthread_mutex_t), "it fits");

static int
sim_create(pthread_t *id, const pthread_attr_t *a, thread_f *run, void *arg)
{
	*id = thread_start(this_machine(), run, arg)->id;
	return 0;
}
REPLACE(pthread_create, sim_create);

static int
sim_detach(pthread_t id)
{
	return 0;
}
REPLACE(pthread_detach, sim_detach);

static int
sim_join(pthread_t id, void **result)
{
	struct thread *t = thread_find(id);

	if (t != NULL)
		thread_wait(&t->joiners, NEVER);
	return 0;
}
REPLACE(pthread_join, sim_join);

static void
sim_mutex_init(struct mutex *m)
{
	memset(m, 0, sizeof(*m));
	memcpy(&m->lock, &(struct lock){.outer = m}, sizeof(struct lock));
}
REPLACE(mutex_init, sim_mutex_init);

static int
sim_mutex_destroy(pthread_mutex_t *mutex)
{
	return 0;
}
REPLACE(pthread_mutex_destroy, sim_mutex_destroy);

static int
sim_lock(pthread_mutex_t *mutex)
{
	struct lock *lock = (void *)mutex;

	if (this_machine() != NULL &&
	    random_one_in(this_machine()->locks_per_preemption))
		thread_sleep(random_magnitude(10, MAX_PREEMPTION));
	while (lock->is_locked)
		thread_wait(&lock->waiters, NEVER);
	lock->is_locked = true;
	assert(this_thread->nheld < THREAD_MAX_MUTEXES);
	if (lock->outer != NULL)
		this_thread->held[this_thread->nheld++] = lock->outer;
	return 0;
}
REPLACE(pthread_mutex_lock, sim_lock);

static int
sim_unlock(pthread_mutex_t *mutex)
{
	struct lock *lock = (void *)mutex;
	struct thread *t = this_thread;

	for (size_t i = 0; i < t->nheld; i++)
		if (t->held[i] == lock->outer)
			t->held[i] = t->held[--t->nheld];
	lock->is_locked = false;
	thread_wake_one(&lock->waiters);
	return 0;
}
REPLACE(pthread_mutex_unlock, sim_unlock);

static int
sim_cond_init(pthread_cond_t *cond, const pthread_condattr_t *attributes)
{
	memset(cond, 0, sizeof(*cond));
	return 0;
}
REPLACE(pthread_cond_init, sim_cond_init);

static int
sim_signal(pthread_cond_t *cond)
{
	thread_wake_one((void *)cond);
	return 0;
}
REPLACE(pthread_cond_signal, sim_signal);

static int
sim_broadcast(pthread_cond_t *cond)
{
	thread_wake_all((void *)cond);
	return 0;
}
REPLACE(pthread_cond_broadcast, sim_broadcast);

static int
sim_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
	sim_unlock(mutex);
	thread_wait((void *)cond, NEVER);
	return sim_lock(mutex);
}
REPLACE(pthread_cond_wait, sim_wait);

static int64_t
microseconds(const struct timespec *t)
{
	return t->tv_sec * SECONDS + t->tv_nsec / 1000;
}

/* When a timer fires that is set to a time of this machine's clock. */
static int64_t
expiry(int64_t clock)
{
	const struct machine *m = this_machine();
	const int64_t time = machine_when(m, clock);

	return time <= now ? now : time + random_between(0, m->timer_slack);
}

static int
sim_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t id,
    const struct timespec *until)
{
	bool is_late;

	sim_unlock(mutex);
	thread_wait((void *)cond, expiry(microseconds(until)));
	is_late = machine_clock(this_machine()) >= microseconds(until);
	sim_lock(mutex);
	return is_late ? ETIMEDOUT : 0;
}
REPLACE(pthread_cond_clockwait, sim_clockwait);

static int
sim_nanosleep(const struct timespec *duration, struct timespec *left)
{
	const int64_t clock = machine_clock(this_machine());

	thread_sleep(expiry(clock + microseconds(duration)) - now);
	return 0;
}
REPLACE(nanosleep, sim_nanosleep);
