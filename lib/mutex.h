/*
 * mutex - a mutex that knows which thread has locked it.
 *
 * A function that needs its caller to have locked one begins with
 * assert(mutex_is_held(m)).  To lock a mutex twice, or to unlock one that
 * another thread has locked, is an assertion as well.
 */
#ifndef LIB_MUTEX_H
#define LIB_MUTEX_H

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Its address identifies the thread, without a call. */
extern _Thread_local const char mutex_thread;

struct mutex {
	pthread_mutex_t lock;
	const char *_Atomic owner; /* NULL: nobody */
};

void mutex_init(struct mutex *);
void mutex_fini(struct mutex *);

/*
 * Whether the calling thread has locked it.  Nobody else writes this thread's
 * name there, so the check needs no lock.
 */
static inline bool
mutex_is_held(const struct mutex *m)
{
	return atomic_load_explicit(&m->owner, memory_order_relaxed) ==
	       &mutex_thread;
}

static inline void
mutex_lock(struct mutex *m)
{
	assert(!mutex_is_held(m));
	pthread_mutex_lock(&m->lock);
	atomic_store_explicit(&m->owner, &mutex_thread, memory_order_relaxed);
}

static inline void
mutex_unlock(struct mutex *m)
{
	assert(mutex_is_held(m));
	atomic_store_explicit(&m->owner, NULL, memory_order_relaxed);
	pthread_mutex_unlock(&m->lock);
}

/*
 * Unlock it, sleep until the condition is signalled, and lock it again.  As
 * with pthread_cond_wait(), that may also happen without a signal.
 */
void mutex_wait(struct mutex *, pthread_cond_t *);

/*
 * The same, but at most until a moment of clock_mono_ms(); the condition is one
 * of clock_cond_init().  False: the moment has come.
 */
bool mutex_wait_until(struct mutex *, pthread_cond_t *, int64_t mono_ms);

#endif
