#include "config.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "fcgi/server/limits/queue.h"
#include "fcgi/server/request.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/mutex.h"

struct queue {
	struct mutex mutex;
	unsigned int max;
	unsigned int n;    /* in the queue */
	unsigned int free; /* threads that wait for a connection */
	struct request *first, **last;
	struct request *spares; /* empty ones */
};

struct queue *
queue_new(unsigned int max)
{
	struct queue *q = xcalloc(1, sizeof(*q));

	mutex_init(&q->mutex);
	q->max = max;
	q->last = &q->first;
	return q;
}

void
queue_free(struct queue **qp)
{
	struct queue *q = *qp;
	struct request *r;

	if (q == NULL)
		return;
	while ((r = queue_spare(q)) != NULL)
		request_free(&r);
	mutex_fini(&q->mutex);
	free(q);
	*qp = NULL;
}

static struct request *
take_first(struct queue *q)
{
	struct request *r = q->first;

	assert(mutex_is_held(&q->mutex));
	if ((q->first = r->next) == NULL)
		q->last = &q->first;
	q->n--;
	return r;
}

struct request *
queue_next(struct queue *q, struct request *own)
{
	struct request *r = NULL;

	mutex_lock(&q->mutex);
	if (q->first == NULL) {
		q->free++;
	} else {
		r = take_first(q);
		request_lend(own, r);
		own->next = q->spares;
		q->spares = own;
	}
	mutex_unlock(&q->mutex);
	return r;
}

void
queue_leave(struct queue *q)
{
	mutex_lock(&q->mutex);
	q->free--;
	mutex_unlock(&q->mutex);
}

struct request *
queue_late(struct queue *q, int64_t since_us)
{
	struct request *r = NULL;

	mutex_lock(&q->mutex);
	if (q->first != NULL && q->first->came_us < since_us)
		r = take_first(q);
	mutex_unlock(&q->mutex);
	return r;
}

bool
queue_has_free(struct queue *q)
{
	bool has;

	mutex_lock(&q->mutex);
	has = q->free > 0;
	mutex_unlock(&q->mutex);
	return has;
}

bool
queue_has_waiting(struct queue *q)
{
	bool has;

	mutex_lock(&q->mutex);
	has = q->first != NULL;
	mutex_unlock(&q->mutex);
	return has;
}

enum queue_place
queue_enter(struct queue *q, struct request *r)
{
	enum queue_place place = QUEUE_FULL;

	mutex_lock(&q->mutex);
	if (q->free > 0) {
		place = QUEUE_SERVE;
	} else if (q->n < q->max) {
		/* The thread that serves it will lend its own memory. */
		request_rest(r);
		request_step(r, REQUEST_QUEUED);
		r->came_us = clock_mono_us();
		r->next = NULL;
		*q->last = r;
		q->last = &r->next;
		q->n++;
		place = QUEUE_WAIT;
	}
	mutex_unlock(&q->mutex);
	return place;
}

struct request *
queue_spare(struct queue *q)
{
	struct request *r;

	mutex_lock(&q->mutex);
	if ((r = q->spares) != NULL)
		q->spares = r->next;
	mutex_unlock(&q->mutex);
	return r;
}
