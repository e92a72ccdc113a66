#include "config.h"

#include <assert.h>

#include "cluster-agent/tenure.h"

#define WINDOW_MS 10000 /* after which a lease may become shorter */

void
tenure_begin(
    struct tenure *t, const struct conf_cluster *conf, int64_t bound_until)
{
	size_t i;

	*t = (struct tenure){.nnodes = conf->nnodes, .self = conf->self};
	for (i = 0; i < t->nnodes; i++) {
		t->until[i] = TENURE_NEVER;
		t->free_at[i] = INT64_MAX;
	}
	t->until[t->self] = INT64_MAX;
	t->free_at[t->self] = bound_until;
}

void
tenure_confirm(struct tenure *t, const struct tenure_yes *yes, int64_t now_ms)
{
	int64_t until = yes->asked_ms + yes->lease_ms;
	int64_t free_at = now_ms + yes->bound_ms;
	size_t i = yes->node;

	assert(i != t->self && i < t->nnodes);
	t->has_resigned[i] = false;
	if (t->until[i] < until)
		t->until[i] = until;
	/* It has not said yes to anybody else since its first one. */
	if (t->free_at[i] > free_at)
		t->free_at[i] = free_at;
}

void
tenure_free_self(struct tenure *t, int64_t bound_until)
{
	if (t->free_at[t->self] > bound_until)
		t->free_at[t->self] = bound_until;
}

void
tenure_lose(struct tenure *t, size_t node)
{
	t->until[node] = TENURE_NEVER;
}

void
tenure_resigned(struct tenure *t, size_t node)
{
	t->has_resigned[node] = true;
}

/* Whether none of the others can still believe in itself. */
static bool
all_accounted_for(const struct tenure *t)
{
	size_t i;

	for (i = 0; i < t->nnodes; i++)
		if (!t->has_resigned[i] && t->until[i] == TENURE_NEVER)
			return false;
	return true;
}

/* Whether more than half of the nodes follow this one, and no other. */
static bool
has_free_majority(const struct tenure *t, int64_t now_ms)
{
	size_t i, n = 0;

	for (i = 0; i < t->nnodes; i++)
		n += t->until[i] != TENURE_NEVER && t->free_at[i] <= now_ms;
	return n > t->nnodes / 2;
}

bool
tenure_may_begin(const struct tenure *t, int64_t now_ms)
{
	return now_ms < tenure_until(t) &&
	       (all_accounted_for(t) || has_free_majority(t, now_ms));
}

/* The latest time to which what more than half of the nodes said is good. */
int64_t
tenure_until(const struct tenure *t)
{
	int64_t best = TENURE_NEVER;
	size_t i, k, later;

	for (i = 0; i < t->nnodes; i++) {
		for (later = 0, k = 0; k < t->nnodes; k++)
			later += t->until[k] >= t->until[i];
		if (later > t->nnodes / 2 && t->until[i] > best)
			best = t->until[i];
	}
	return best;
}

void
tenure_bind(
    struct tenure_bond *b, uint32_t gen, int64_t lease_ms, int64_t now_ms)
{
	if (gen != b->gen) {
		b->earlier_gen = b->earlier_until <= now_ms ? b->gen : 0;
		b->earlier_until = tenure_bound_until(b, gen);
		b->gen = gen;
		b->until = 0;
	}
	if (b->until < now_ms + lease_ms)
		b->until = now_ms + lease_ms;
}

void
tenure_release(struct tenure_bond *b, uint32_t gen)
{
	assert(gen != 0);
	if (gen == b->gen)
		b->until = 0;
	if (gen == b->earlier_gen)
		b->earlier_until = 0;
}

int64_t
tenure_bound_until(const struct tenure_bond *b, uint32_t gen)
{
	return gen == b->gen || b->until < b->earlier_until ? b->earlier_until
							    : b->until;
}

/* A lease is renewed in two thirds of it at the latest, and else grows. */
static bool
suffices(int64_t ms, int64_t took_ms)
{
	return 3 * took_ms <= 2 * ms;
}

void
tenure_adapt(struct tenure_lease *l, int64_t took_ms, int64_t now_ms)
{
	int64_t wanted_ms = l->least_ms;

	if (3 * took_ms > l->least_ms)
		l->late_ms = now_ms;
	if (took_ms > l->longest_ms)
		l->longest_ms = took_ms;
	if (!suffices(l->least_ms, l->longest_ms))
		wanted_ms = 3 * l->longest_ms;
	if (wanted_ms > l->most_ms)
		wanted_ms = l->most_ms;
	if (!suffices(l->ms, took_ms) && wanted_ms > l->ms)
		l->ms = wanted_ms;
	if (now_ms - l->since_ms < WINDOW_MS)
		return;
	if (wanted_ms < l->ms)
		l->ms = wanted_ms;
	l->longest_ms = 0;
	l->since_ms = now_ms;
}

bool
tenure_is_prompt(const struct tenure_lease *l, int64_t now_ms)
{
	return l->ms == l->least_ms && now_ms - l->late_ms >= WINDOW_MS;
}
