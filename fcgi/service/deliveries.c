#include "config.h"

#include <stdlib.h>

#include "fcgi/service/deliveries.h"
#include "lib/alloc.h"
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

/* The index of the message with this id; d->n if there is none. */
static size_t
find(const struct deliveries *d, const struct guid *id)
{
	size_t i = 0;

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

const struct delivery *
deliveries_find_rival(const struct deliveries *d, const struct delivery *one)
{
	const size_t i = find(d, &one->id);

	return i < d->n && nth(d, i)->place != one->place ? nth(d, i) : NULL;
}

void
deliveries_add(struct deliveries *d, const struct delivery *one)
{
	const size_t i = find(d, &one->id);
	struct delivery added = *one;

	added.unanswered = 1;
	if (i < d->n && nth(d, i)->place == one->place)
		added.unanswered += nth(d, i)->unanswered;
	if (i < d->n)
		remove_nth(d, i);
	else if (d->n == d->size)
		remove_nth(d, 0);
	*nth(d, d->n++) = added;
	++*count_of(d, &one->id);
}

bool
deliveries_answer(struct deliveries *d, struct guid id, struct delivery *out)
{
	const size_t i = find(d, &id);

	if (i == d->n)
		return false;
	*out = *nth(d, i);
	if (--nth(d, i)->unanswered == 0)
		remove_nth(d, i);
	return true;
}
