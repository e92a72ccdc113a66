#include "config.h"

#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/thread_loop.h"
#include "store/bdb/segments/check_ahead.h"

#define PROCEED_MS 100

struct check_ahead {
	const char *dir;
	const struct planned_check *plan;
	size_t n; /* 0: there is no thread */

	struct loop loop; /* the next two change under its mutex */
	size_t next;      /* the caller has passed those before it */
	size_t done;      /* so many results are final */
	bool *is_sound;
};

static void
ignore_damage(void *arg, const struct segment_damage *damage)
{
	(void)arg;
	(void)damage;
}

static bool
is_wanted(void *arg, uint64_t bytes_read)
{
	struct check_ahead *a = arg;
	bool is_stopping;

	(void)bytes_read;
	mutex_lock(&a->loop.mutex);
	is_stopping = a->loop.stopping;
	mutex_unlock(&a->loop.mutex);
	return !is_stopping;
}

/* False: it is time to stop. */
static bool
await_caller(struct check_ahead *a)
{
	bool is_stopping;

	mutex_lock(&a->loop.mutex);
	while (!(is_stopping = a->loop.stopping) &&
	       a->done > a->next + CHECK_AHEAD_SEGMENTS)
		mutex_wait(&a->loop.mutex, &a->loop.changed);
	mutex_unlock(&a->loop.mutex);
	return !is_stopping;
}

static void *
check_all(void *arg)
{
	struct check_ahead *a = arg;
	struct segment_check check = {
	    .on_damage = ignore_damage, .proceed = is_wanted, .arg = a};
	size_t i;

	for (i = 0; i < a->n && await_caller(a); i++) {
		check.skips_hash = a->plan[i].skips_hash;
		a->is_sound[i] = segment_file_check(a->dir, &a->plan[i].segment,
				     &check) == ERR_OK;
		mutex_lock(&a->loop.mutex);
		a->done++;
		pthread_cond_broadcast(&a->loop.changed);
		mutex_unlock(&a->loop.mutex);
	}
	return NULL;
}

struct check_ahead *
check_ahead_start(const char *dir, const struct planned_check *plan, size_t n)
{
	struct check_ahead *a = xmalloc(sizeof(*a));

	*a = (struct check_ahead){.dir = dir, .plan = plan, .n = n};
	a->is_sound = xcalloc(n + 1, sizeof(*a->is_sound));
	if (n > 0 && loop_begin(&a->loop, check_all, a, "check-ahead") != 0)
		a->n = 0;
	return a;
}

/* False: its result is not there yet. */
static bool
await_next(struct check_ahead *a)
{
	bool is_done;

	mutex_lock(&a->loop.mutex);
	if (a->done <= a->next)
		mutex_wait_until(&a->loop.mutex, &a->loop.changed,
		    clock_mono_ms() + PROCEED_MS);
	is_done = a->done > a->next;
	mutex_unlock(&a->loop.mutex);
	return is_done;
}

enum err
check_ahead_take(struct check_ahead *a, const struct segment *s,
    const struct segment_check *check)
{
	while (a->next < a->n && a->plan[a->next].segment.first < s->first) {
		mutex_lock(&a->loop.mutex);
		a->next++;
		pthread_cond_broadcast(&a->loop.changed);
		mutex_unlock(&a->loop.mutex);
	}
	if (a->next == a->n || !segment_eq(&a->plan[a->next].segment, s) ||
	    a->plan[a->next].skips_hash != check->skips_hash)
		return segment_file_check(a->dir, s, check);
	while (!await_next(a))
		if (check->proceed != NULL && !check->proceed(check->arg, 0))
			return ERR_UNAVAILABLE;
	return a->is_sound[a->next] ? ERR_OK
				    : segment_file_check(a->dir, s, check);
}

void
check_ahead_free(struct check_ahead **ap)
{
	struct check_ahead *a = *ap;

	if (a == NULL)
		return;
	*ap = NULL;
	if (a->n > 0)
		loop_stop(&a->loop);
	free(a->is_sound);
	free(a);
}
