#include "config.h"

#include <errno.h>
#include <sys/queue.h>

#include "lib/clock.h"
#include "lib/mutex.h"
#include "lib/thread.h"
#include "store/bdb/handles.h"
#include "store/bdb/interrupt.h"

struct locker {
	uint32_t id;
	LIST_ENTRY(locker) link;
};

/* A process has one environment, and a thread one transaction. */
static struct mutex lockers_mutex = {.lock = PTHREAD_MUTEX_INITIALIZER};
LIST_HEAD(locker_list, locker);
static struct locker_list lockers;
static _Thread_local struct locker own_locker;

void
interrupt_register(uint32_t id)
{
	own_locker.id = id;
	mutex_lock(&lockers_mutex);
	LIST_INSERT_HEAD(&lockers, &own_locker, link);
	mutex_unlock(&lockers_mutex);
}

void
interrupt_unregister(void)
{
	mutex_lock(&lockers_mutex);
	LIST_REMOVE(&own_locker, link);
	mutex_unlock(&lockers_mutex);
}

static void *
expire_lockers(void *handle)
{
	DB_ENV *h = handle;
	DB_LOCKREQ request = {.op = DB_LOCK_TIMEOUT};
	const struct locker *l;

	mutex_lock(&lockers_mutex);
	LIST_FOREACH(l, &lockers, link)
	{
		h->lock_vec(h, l->id, 0, &request, 1, NULL);
	}
	mutex_unlock(&lockers_mutex);
	h->lock_detect(h, 0, DB_LOCK_EXPIRE, NULL);
	return NULL;
}

/* Another thread calls the library, where it may meet a dead one's mutex. */
bool
interrupt_transactions(struct env *env, int64_t timeout_ms)
{
	pthread_t thread;

	atomic_store(&env->is_interrupted, true);
	if (thread_create(&thread, "interrupt", expire_lockers, env->handle) !=
	    0)
		return true;
	while (pthread_tryjoin_np(thread, NULL) == EBUSY) {
		if (timeout_ms-- <= 0)
			return false;
		clock_sleep_ms(1);
	}
	return true;
}
