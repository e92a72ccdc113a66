#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/jobs/group_history.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/identity.h"
#include "lib/mutex.h"
#include "store/groups/status.h"
#include "store/process/background_job.h"
#include "store/process/transaction.h"

struct ring {
	struct slice stream, name; /* in names */
	bool was_seen;             /* in this round */
	struct group_sample seen;  /* added if the round succeeds */
	size_t added;              /* ever */
	struct group_sample samples[GROUP_HISTORY_SAMPLES];
	char names[];
};

struct group_history {
	struct store *store;
	int64_t round_ms;   /* when this round began, since 1970 */
	size_t walked;      /* groups in this round */
	struct mutex mutex; /* the job locks it to change what others read */
	size_t n;
	struct ring *rings[GROUP_HISTORY_GROUPS];
};

static struct ring *
find_ring(const struct group_history *h, struct slice stream, struct slice name)
{
	size_t i;

	for (i = 0; i < h->n; i++)
		if (slice_eq(h->rings[i]->stream, stream) &&
		    slice_eq(h->rings[i]->name, name))
			return h->rings[i];
	return NULL;
}

/* NULL: there is no slot for it in this round. */
static struct ring *
add_ring(struct group_history *h, struct slice stream, struct slice name)
{
	struct ring *g;

	if (h->n == GROUP_HISTORY_GROUPS ||
	    (g = calloc(1, sizeof(*g) + stream.n + name.n)) == NULL)
		return NULL;
	memcpy(g->names, stream.p, stream.n);
	memcpy(g->names + stream.n, name.p, name.n);
	g->stream = slice(g->names, stream.n);
	g->name = slice(g->names + stream.n, name.n);
	mutex_lock(&h->mutex);
	h->rings[h->n++] = g;
	mutex_unlock(&h->mutex);
	return g;
}

static void
begin_round(void *arg)
{
	struct group_history *h = arg;
	size_t i;

	h->walked = 0;
	for (i = 0; i < h->n; i++)
		h->rings[i]->was_seen = false;
}

/* ERR_TOO_LARGE ends the walk at the last group that can have a history. */
static enum err
sample_group(void *arg, const struct status *s)
{
	struct group_history *h = arg;
	struct ring *g = find_ring(h, s->stream, s->name);

	if (g != NULL || (g = add_ring(h, s->stream, s->name)) != NULL) {
		g->was_seen = true;
		g->seen = (struct group_sample){.at_ms = h->round_ms,
		    .delivered = s->delivered,
		    .backlog = status_backlog(s) + s->in_flight};
	}
	return ++h->walked < GROUP_HISTORY_GROUPS ? ERR_OK : ERR_TOO_LARGE;
}

/* Keep the round's samples, and forget the groups that are gone. */
static void
end_round(struct group_history *h)
{
	size_t i, kept = 0;
	struct ring *g;

	mutex_lock(&h->mutex);
	for (i = 0; i < h->n; i++) {
		g = h->rings[i];
		if (!g->was_seen) {
			free(g);
			continue;
		}
		g->samples[g->added++ % GROUP_HISTORY_SAMPLES] = g->seen;
		h->rings[kept++] = g;
	}
	h->n = kept;
	mutex_unlock(&h->mutex);
}

enum err
group_history_step(struct background_job *job)
{
	struct group_history *h = job->arg;
	struct status_query all = {.who = identity_server(),
	    .begin = begin_round,
	    .each = sample_group,
	    .arg = h};
	enum err e;

	h->round_ms = clock_now_ticks() / (CLOCK_TICKS_PER_S / 1000);
	e = transaction_read(h->store, status_read, &all);
	if (e != ERR_OK && e != ERR_TOO_LARGE)
		return e;
	end_round(h);
	return ERR_OK;
}

struct group_history *
group_history_new(struct store *st)
{
	struct group_history *h = xcalloc(1, sizeof(*h));

	h->store = st;
	mutex_init(&h->mutex);
	return h;
}

void
group_history_free(struct group_history **hp)
{
	struct group_history *h = *hp;

	if (h == NULL)
		return;
	*hp = NULL;
	mutex_fini(&h->mutex);
	while (h->n > 0)
		free(h->rings[--h->n]);
	free(h);
}

size_t
group_history_read(struct group_history *h, struct slice stream,
    struct slice name, struct group_sample samples[GROUP_HISTORY_SAMPLES])
{
	const size_t max = GROUP_HISTORY_SAMPLES;
	const struct ring *g;
	size_t i, n = 0;

	mutex_lock(&h->mutex);
	if ((g = find_ring(h, stream, name)) != NULL)
		n = MIN(g->added, max);
	for (i = 0; i < n; i++)
		samples[i] = g->samples[(g->added - n + i) % max];
	mutex_unlock(&h->mutex);
	return n;
}
