/*
 * shared_latch - lets processes of two containers share Berkeley DB's latches.
 *
 * The latches are process-shared rwlocks.  glibc keeps the thread id of a
 * lock's writer, and returns EDEADLK to a thread with the same id
 * (nptl/pthread_rwlock_common.c).  But ids repeat across pid namespaces, and
 * Berkeley DB panics on that error.  So these two functions take the place of
 * glibc's, and wait for the other thread.
 */
#include "config.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "lib/clock.h"

/*
 * ThreadSanitizer is told to ignore the library's calls.  Here it would see
 * each latch being taken, and none being released.
 */
#ifndef __SANITIZE_THREAD__

#define TIMEOUT_MS 5000 /* then it counts as a real deadlock */

typedef int rwlock_f(pthread_rwlock_t *);

static int
acquire_latch(pthread_rwlock_t *lock, void *_Atomic *cached, const char *name)
{
	union {
		void *symbol;
		rwlock_f *call;
	} glibc = {atomic_load_explicit(cached, memory_order_relaxed)};
	int error, ms = 0;

	if (glibc.symbol == NULL)
		*cached = glibc.symbol = dlsym(RTLD_NEXT, name);
	while ((error = glibc.call(lock)) == EDEADLK && lock->__data.__shared &&
	       ms++ < TIMEOUT_MS)
		clock_sleep_ms(1);
	return error;
}

int
pthread_rwlock_rdlock(pthread_rwlock_t *lock)
{
	static void *_Atomic cached;

	return acquire_latch(lock, &cached, "pthread_rwlock_rdlock");
}

int
pthread_rwlock_wrlock(pthread_rwlock_t *lock)
{
	static void *_Atomic cached;

	return acquire_latch(lock, &cached, "pthread_rwlock_wrlock");
}

#endif
