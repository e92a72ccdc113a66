#include "config.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "fcgi/server/limits/turns.h"
#include "lib/alloc.h"
#include "lib/mutex.h"

struct turns {
	struct mutex mutex;
	pthread_cond_t given; /* or closed */
	unsigned int free;
	bool closed;
	struct turn **threads;
	unsigned int nthreads;
	bool requests_waited; /* at the last look */
};

struct turns *
turns_new(unsigned int n, unsigned int max)
{
	struct turns *ts = xcalloc(1, sizeof(*ts));

	ts->free = n;
	ts->threads = xcalloc(max, sizeof(*ts->threads));
	mutex_init(&ts->mutex);
	pthread_cond_init(&ts->given, NULL);
	return ts;
}

void
turns_free(struct turns **tsp)
{
	struct turns *ts = *tsp;

	if (ts == NULL)
		return;
	pthread_cond_destroy(&ts->given);
	mutex_fini(&ts->mutex);
	free(ts->threads);
	free(ts);
	*tsp = NULL;
}

void
turns_join(struct turns *ts, struct turn *t)
{
	mutex_lock(&ts->mutex);
	ts->threads[ts->nthreads++] = t;
	mutex_unlock(&ts->mutex);
}

static void
await_turn(struct turns *ts, struct turn *t)
{
	mutex_lock(&ts->mutex);
	while (ts->free == 0 && !ts->closed)
		mutex_wait(&ts->mutex, &ts->given);
	if (ts->free > 0) {
		ts->free--;
		atomic_store(&t->is_held, true);
	}
	mutex_unlock(&ts->mutex);
}

void
turns_take(struct turns *ts, struct turn *t)
{
	atomic_fetch_add_explicit(&t->served, 1, memory_order_relaxed);
	if (!t->has_waited && !atomic_load(&t->is_held))
		await_turn(ts, t);
	t->has_waited = false;
}

static void
take_from(struct turns *ts, struct turn *t)
{
	assert(mutex_is_held(&ts->mutex));
	if (!atomic_exchange(&t->is_held, false))
		return;
	ts->free++;
	pthread_cond_signal(&ts->given);
}

void
turns_give(struct turns *ts, struct turn *t)
{
	t->has_waited = true;
	if (!atomic_load(&t->is_held))
		return;
	mutex_lock(&ts->mutex);
	take_from(ts, t);
	mutex_unlock(&ts->mutex);
}

/* Whether the thread has come to no other request since the last look. */
static bool
has_stayed(struct turn *t)
{
	uint32_t last = t->seen;

	t->seen = atomic_load_explicit(&t->served, memory_order_relaxed);
	return t->seen == last;
}

void
turns_look(struct turns *ts, bool requests_wait)
{
	bool waited_long = requests_wait && ts->requests_waited;
	unsigned int i;

	ts->requests_waited = requests_wait;
	mutex_lock(&ts->mutex);
	for (i = 0; i < ts->nthreads; i++)
		if (has_stayed(ts->threads[i]) && waited_long)
			take_from(ts, ts->threads[i]);
	mutex_unlock(&ts->mutex);
}

void
turns_close(struct turns *ts)
{
	mutex_lock(&ts->mutex);
	ts->closed = true;
	pthread_cond_broadcast(&ts->given);
	mutex_unlock(&ts->mutex);
}
