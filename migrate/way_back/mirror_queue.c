#include "config.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "migrate/way_back/mirror_queue.h"
#include "store/events/name.h"
#include "store/events/page.h"

#define LEAST_LIMIT 1024 /* bytes; a peer that takes fewer refuses */

struct mirror_queue *
mirror_queue_new(struct mirror_state *s)
{
	struct mirror_queue *q = xcalloc(1, sizeof(*q));

	q->state = s;
	q->texts = page_new();
	q->renumbered = json_object();
	q->max_bytes = PEER_MAX_APPEND;
	q->singles_end = ctl_http_is_grpc(s->peer.http) ? 0 : UINT64_MAX;
	return q;
}

void
mirror_queue_free(struct mirror_queue **q)
{
	if (*q == NULL)
		return;
	page_free(&(*q)->texts);
	json_decref((*q)->renumbered);
	buf_fini(&(*q)->draft);
	buf_fini(&(*q)->conflicts);
	buf_fini(&(*q)->refusals);
	free(*q);
	*q = NULL;
}

static bool
has_position(const struct buf *positions, uint64_t position)
{
	const uint64_t *all = (const void *)positions->p;
	size_t i;

	for (i = 0; i < positions->n / sizeof(*all); i++)
		if (all[i] == position)
			return true;
	return false;
}

/* Those that the mirror has passed are forgotten. */
static void
add_position(struct mirror_queue *q, struct buf *positions, uint64_t position)
{
	uint64_t *all = (void *)positions->p;
	size_t i, kept = 0;

	for (i = 0; i < positions->n / sizeof(*all); i++)
		if (all[i] >= q->state->position && all[i] != position)
			all[kept++] = all[i];
	positions->n = kept * sizeof(*all);
	buf_add(positions, &position, sizeof(position));
}

bool
mirror_queue_had_conflict(const struct mirror_queue *q, uint64_t position)
{
	return has_position(&q->conflicts, position);
}

bool
mirror_queue_had_refusal(const struct mirror_queue *q, uint64_t position)
{
	return has_position(&q->refusals, position);
}

/* Each metadata event goes alone, since it may revive its stream. */
static bool
continues_last(
    const struct mirror_queue *q, struct slice stream, const struct event *ev)
{
	const struct peer_append *a =
	    q->nappends > 0 ? &q->appends[q->nappends - 1] : NULL;

	return a != NULL && slice_eq(a->stream, stream) &&
	       !name_is_meta(stream) &&
	       ev->number == a->expected + 1 + (int64_t)a->n &&
	       q->bytes + peer_event_size(ev) <= q->max_bytes &&
	       a->events->position >= q->singles_end;
}

enum err
mirror_queue_add(
    struct mirror_queue *q, struct slice stream, const struct event *ev)
{
	if (!continues_last(q, stream, ev)) {
		q->appends[q->nappends++] =
		    (struct peer_append){.stream = stream,
			.expected = ev->number - 1,
			.events = &q->events[q->nevents]};
		q->bytes = 0;
	}
	q->appends[q->nappends - 1].n++;
	q->bytes += peer_event_size(ev);
	q->events[q->nevents++] = *ev;
	return q->nevents == MIRROR_QUEUE_EVENTS ? mirror_queue_flush(q)
						 : ERR_OK;
}

/* Returns whether the next try will go another way. */
static bool
learn_from(struct mirror_queue *q, const struct peer_append *a)
{
	const struct event *first = a->events;
	size_t i, size = 0;

	for (i = 0; i < a->n; i++)
		size += peer_event_size(&a->events[i]);
	if (a->outcome == ERR_WRONG_VERSION) {
		if (mirror_queue_had_conflict(q, first->position))
			return false;
		add_position(q, &q->conflicts, first->position);
	} else if (a->outcome == ERR_TOO_LARGE && a->n > 1) {
		q->max_bytes = MIN(q->max_bytes, size / 2);
	} else if (a->outcome == ERR_TOO_LARGE && size > LEAST_LIMIT &&
		   size <= q->state->rules.max_event_bytes) {
		q->state->rules.max_event_bytes = size - 1;
	} else if (a->outcome == ERR_INVALID && a->n > 1) {
		q->singles_end = first[a->n - 1].position + 1;
	} else if (a->outcome == ERR_INVALID || a->outcome == ERR_TOO_LARGE ||
		   a->outcome == ERR_DELETED) {
		add_position(q, &q->refusals, first->position);
	} else {
		return false;
	}
	return true;
}

/* A stream that was deleted there accepts "no stream", whatever it once had. */
static void
take_success(struct mirror_queue *q, const struct peer_append *a)
{
	q->commit = MAX(q->commit, a->commit);
	if (a->last != a->expected + (int64_t)a->n && !name_is_meta(a->stream))
		mirror_losses_add(&q->state->losses, CAUSE_RENUMBERED,
		    a->stream, a->events->position);
}

enum err
mirror_queue_flush(struct mirror_queue *q)
{
	struct mirror_state *s = q->state;
	const enum err e = mirror_state_check(
	    s, peer_append_all(&s->peer, q->appends, q->nappends));
	bool has_learnt = false;
	size_t i;

	for (i = 0; i < q->nappends; i++)
		if (q->appends[i].outcome == ERR_OK)
			take_success(q, &q->appends[i]);
		else
			has_learnt |= learn_from(q, &q->appends[i]);
	mirror_queue_discard(q);
	if (e == ERR_OK || e == ERR_DENIED)
		return e;
	return has_learnt ? ERR_BUSY : ERR_UNAVAILABLE;
}

void
mirror_queue_discard(struct mirror_queue *q)
{
	q->nevents = q->nappends = 0;
	page_reset(q->texts);
}

enum err
mirror_queue_settle(struct mirror_queue *q, struct slice base)
{
	struct slice stream;
	size_t i;

	for (i = 0; i < q->nappends; i++) {
		stream = q->appends[i].stream;
		if (slice_eq(name_is_meta(stream) ? name_base(stream) : stream,
			base))
			return mirror_queue_flush(q);
	}
	return ERR_OK;
}
