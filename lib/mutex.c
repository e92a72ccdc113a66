#include "config.h"

#include "lib/clock.h"
#include "lib/mutex.h"

_Thread_local const char mutex_thread;

void
mutex_init(struct mutex *m)
{
	pthread_mutex_init(&m->lock, NULL);
	atomic_init(&m->owner, NULL);
}

void
mutex_fini(struct mutex *m)
{
	assert(atomic_load(&m->owner) == NULL);
	pthread_mutex_destroy(&m->lock);
}

void
mutex_wait(struct mutex *m, pthread_cond_t *cond)
{
	assert(mutex_is_held(m));
	atomic_store(&m->owner, NULL);
	pthread_cond_wait(cond, &m->lock);
	atomic_store(&m->owner, &mutex_thread);
}

bool
mutex_wait_until(struct mutex *m, pthread_cond_t *cond, int64_t mono_ms)
{
	struct timespec until = clock_mono_time(mono_ms);
	int r;

	assert(mutex_is_held(m));
	atomic_store(&m->owner, NULL);
	r = pthread_cond_clockwait(cond, &m->lock, CLOCK_MONOTONIC, &until);
	atomic_store(&m->owner, &mutex_thread);
	return r == 0;
}
