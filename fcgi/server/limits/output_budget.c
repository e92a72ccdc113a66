#include "config.h"

#include <stdlib.h>

#include "fcgi/server/limits/output_budget.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/mutex.h"
#include "store/process/wakeup.h"

/* A queue that has not moved for this long stands still. */
#define STANDSTILL_MS 500

struct output_budget {
	size_t limit;
	struct wakeup *wakeup;

	struct mutex mutex;
	_Atomic size_t used; /* may be read without the mutex */
	TAILQ_HEAD(output_queue, output_reservation) queue;
	int64_t moved_ms; /* of the last reservation granted or reclaimed */
};

struct output_budget *
output_budget_new(size_t bytes, struct wakeup *wakeup)
{
	struct output_budget *b = xcalloc(1, sizeof(*b));

	b->limit = bytes;
	b->wakeup = wakeup;
	mutex_init(&b->mutex);
	TAILQ_INIT(&b->queue);
	return b;
}

void
output_budget_free(struct output_budget **bp)
{
	struct output_budget *b = *bp;

	assert(b->used == 0 && TAILQ_EMPTY(&b->queue));
	mutex_fini(&b->mutex);
	free(b);
	*bp = NULL;
}

static void
release_bytes(struct output_budget *b, struct output_reservation *s)
{
	if (s->is_queued)
		TAILQ_REMOVE(&b->queue, s, link);
	else
		b->used -= s->bytes;
	s->is_queued = false;
}

/* Grant the first queued reservations that fit; unlocks the mutex. */
static void
grant_and_unlock(struct output_budget *b, const struct output_reservation *own)
{
	struct output_reservation *s;
	bool wakes = false;

	while ((s = TAILQ_FIRST(&b->queue)) != NULL &&
	       (b->used == 0 || b->used + s->bytes <= b->limit)) {
		TAILQ_REMOVE(&b->queue, s, link);
		b->used += s->bytes;
		b->moved_ms = clock_mono_ms();
		wakes = wakes || s != own;
		s->is_queued = false;
	}
	mutex_unlock(&b->mutex);
	if (wakes)
		wakeup_wake(b->wakeup);
}

bool
output_budget_reserve(
    struct output_budget *b, struct output_reservation *s, size_t bytes)
{
	mutex_lock(&b->mutex);
	if (s->bytes < bytes) {
		release_bytes(b, s);
		s->bytes = bytes;
		s->is_queued = true;
		TAILQ_INSERT_TAIL(&b->queue, s, link);
	}
	grant_and_unlock(b, s);
	return !s->is_queued;
}

void
output_budget_set(
    struct output_budget *b, struct output_reservation *s, size_t bytes)
{
	mutex_lock(&b->mutex);
	release_bytes(b, s);
	s->bytes = bytes;
	b->used += bytes;
	grant_and_unlock(b, s);
}

bool
output_budget_is_overdrawn(struct output_budget *b)
{
	return b->used / 2 > b->limit;
}

bool
output_budget_reclaims(struct output_budget *b, int64_t now)
{
	bool reclaims;

	mutex_lock(&b->mutex);
	reclaims = (!TAILQ_EMPTY(&b->queue) || output_budget_is_overdrawn(b)) &&
		   now - b->moved_ms >= STANDSTILL_MS;
	if (reclaims)
		b->moved_ms = now;
	mutex_unlock(&b->mutex);
	return reclaims;
}

size_t
output_budget_used(struct output_budget *b)
{
	return b->used;
}
