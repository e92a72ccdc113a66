#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "fcgi/service/deliveries.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/slice.h"

#define SPARE          64 /* for messages that have timed out */
#define COUNTS_PER_ONE 8

void
deliveries_init(struct deliveries *d, size_t buffer)
{
	*d = (struct deliveries){.size = buffer + SPARE};
	d->ring = xcalloc(d->size, sizeof(*d->ring));
	d->counts = xcalloc(d->size * COUNTS_PER_ONE, sizeof(*d->counts));
}

void
deliveries_fini(struct deliveries *d)
{
	free(d->ring);
	free(d->counts);
}

static struct delivery *
nth(const struct deliveries *d, size_t i)
{
	return &d->ring[(d->first + i) % d->size];
}

static uint16_t *
count_of(const struct deliveries *d, const struct guid *id)
{
	return &d->counts[slice_hash(slice(id->b, sizeof(id->b))) %
			  (d->size * COUNTS_PER_ONE)];
}

/* The index of the first message with this id from i on; d->n: none. */
static size_t
find(const struct deliveries *d, const struct guid *id, size_t i)
{
	if (d->n == 0 || *count_of(d, id) == 0)
		return d->n;
	while (i < d->n && guid_cmp(&nth(d, i)->id, id) != 0)
		i++;
	return i;
}

/* Acks mostly come in order, so the older ones are moved. */
static void
remove_nth(struct deliveries *d, size_t i)
{
	--*count_of(d, &nth(d, i)->id);
	for (; i > 0; i--)
		*nth(d, i) = *nth(d, i - 1);
	d->first = (d->first + 1) % d->size;
	d->n--;
}

static bool
goes_alone(const struct deliveries *d, const struct delivery *one)
{
	return one->is_alone || one->place < d->alone_below;
}

bool
deliveries_find_twins(
    const struct deliveries *d, const struct delivery *one, struct twins *out)
{
	size_t i = find(d, &one->id, 0);
	const struct delivery *twin;
	bool has_answer = false;

	if (i == d->n ||
	    (nth(d, i)->place == one->place && !nth(d, i)->has_twin))
		return false;
	out->first_us = out->last_us = nth(d, i)->sent_us;
	out->must_wait = goes_alone(d, one);
	for (; i < d->n; i = find(d, &one->id, i + 1)) {
		twin = nth(d, i);
		out->last_us = MAX(out->last_us, twin->sent_us);
		out->last_us = MAX(out->last_us, twin->answered_us);
		has_answer |= twin->answered_us != 0;
		out->is_stalled = !has_answer && !twin->is_overtaken;
		if (twin->place == one->place || goes_alone(d, twin) ||
		    twin->order_key != one->order_key)
			out->must_wait = true;
	}
	return true;
}

void
deliveries_give_up(struct deliveries *d, struct guid id)
{
	size_t i;

	for (i = find(d, &id, 0); i < d->n; i = find(d, &id, i)) {
		if (nth(d, i)->has_twin)
			d->alone_below =
			    MAX(d->alone_below, nth(d, i)->place + 1);
		remove_nth(d, i);
	}
}

void
deliveries_add(struct deliveries *d, const struct delivery *one)
{
	const size_t i = find(d, &one->id, 0);
	struct delivery added = *one;

	added.unanswered = 1;
	if (i < d->n && nth(d, i)->place == one->place &&
	    !nth(d, i)->has_twin) {
		added.unanswered += nth(d, i)->unanswered;
		added.is_alone = true;
		remove_nth(d, i);
	} else if (i < d->n) {
		added.has_twin = nth(d, i)->has_twin = true;
	}
	if (d->n == d->size)
		remove_nth(d, 0);
	*nth(d, d->n++) = added;
	++*count_of(d, &one->id);
}

/* Only a parked message keeps its reason. */
static uint64_t
digest(const struct ack *a)
{
	return a->action == ACK_PARK ? slice_hash(a->reason) : a->action;
}

/* For twins that all have answers, from the first one's index. */
static enum verdict
compare_answers(struct deliveries *d, size_t i)
{
	const struct delivery *first = nth(d, i);
	int64_t last = first->place;
	bool is_mixed = false;

	for (; i < d->n; i = find(d, &first->id, i + 1)) {
		is_mixed |=
		    nth(d, i)->is_mixed || nth(d, i)->answer != first->answer;
		last = MAX(last, nth(d, i)->place);
	}
	if (!is_mixed)
		return VERDICT_ALIKE;
	d->alone_below = MAX(d->alone_below, last + 1);
	return VERDICT_MIXED;
}

enum verdict
deliveries_answer(
    struct deliveries *d, const struct ack *a, struct delivery *out)
{
	const size_t first = find(d, &a->id, 0);
	size_t i = first;

	while (i < d->n && nth(d, i)->unanswered == 0)
		i = find(d, &a->id, i + 1);
	if (i == d->n)
		return VERDICT_UNKNOWN;
	nth(d, i)->unanswered--;
	*out = *nth(d, i);
	nth(d, i)->answered_us = clock_mono_us();
	if (!out->has_twin) {
		if (out->unanswered > 0)
			return VERDICT_SINGLE;
		remove_nth(d, i);
		while (i > 0)
			nth(d, --i)->is_overtaken = true;
		return VERDICT_SINGLE;
	}
	if (out->answered_us != 0 && out->answer != digest(a))
		nth(d, i)->is_mixed = true;
	nth(d, i)->answer = digest(a);
	return find(d, &a->id, i + 1) < d->n ? VERDICT_PENDING
					     : compare_answers(d, first);
}

bool
deliveries_pop(struct deliveries *d, struct guid id, int64_t *place)
{
	const size_t i = find(d, &id, 0);

	if (i == d->n)
		return false;
	*place = nth(d, i)->place;
	remove_nth(d, i);
	return true;
}
