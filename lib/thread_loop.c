#include "config.h"

#include <stdlib.h>

#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"

static void
free_locks(struct loop *l)
{
	pthread_cond_destroy(&l->changed);
	mutex_fini(&l->mutex);
}

int
loop_begin(struct loop *l, thread_body_f *run, void *arg, const char *name)
{
	int r;

	l->stopping = false;
	mutex_init(&l->mutex);
	clock_cond_init(&l->changed);
	if ((r = thread_create(&l->thread, name, run, arg)) != 0)
		free_locks(l);
	return r;
}

void
loop_start(struct loop *l, thread_body_f *run, void *arg, const char *name)
{
	if (loop_begin(l, run, arg, name) == 0)
		return;
	log_error("thread", "cannot start a thread for %s", name);
	abort();
}

bool
loop_sleep(struct loop *l, int64_t ms)
{
	int64_t until_ms = clock_mono_ms() + ms;
	bool proceed;

	mutex_lock(&l->mutex);
	if (!l->stopping)
		mutex_wait_until(&l->mutex, &l->changed, until_ms);
	proceed = !l->stopping;
	mutex_unlock(&l->mutex);
	return proceed;
}

static void
request_stop(struct loop *l)
{
	mutex_lock(&l->mutex);
	l->stopping = true;
	pthread_cond_broadcast(&l->changed);
	mutex_unlock(&l->mutex);
}

void
loop_stop(struct loop *l)
{
	request_stop(l);
	pthread_join(l->thread, NULL);
	free_locks(l);
}

bool
loop_stop_within(struct loop *l, int64_t ms)
{
	struct timespec until = clock_mono_time(clock_mono_ms() + ms);

	request_stop(l);
	if (pthread_clockjoin_np(l->thread, NULL, CLOCK_MONOTONIC, &until) != 0)
		return false;
	free_locks(l);
	return true;
}
