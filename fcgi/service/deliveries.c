#include "config.h"

#include <stdlib.h>

#include "fcgi/service/deliveries.h"
#include "lib/alloc.h"

void
deliveries_init(struct deliveries *d, size_t size)
{
	*d = (struct deliveries){
	    .ring = xcalloc(size, sizeof(*d->ring)), .size = size};
}

void
deliveries_fini(struct deliveries *d)
{
	free(d->ring);
	*d = (struct deliveries){.n = 0};
}

static struct delivery *
nth(const struct deliveries *d, size_t i)
{
	return &d->ring[(d->first + i) % d->size];
}

/* Acks mostly come in order, so the older ones are moved. */
static void
remove_nth(struct deliveries *d, size_t i)
{
	for (; i > 0; i--)
		*nth(d, i) = *nth(d, i - 1);
	d->first = (d->first + 1) % d->size;
	d->n--;
}

void
deliveries_add(struct deliveries *d, const struct delivery *one)
{
	if (d->n == d->size)
		remove_nth(d, 0);
	*nth(d, d->n++) = *one;
}

void
deliveries_forget(struct deliveries *d, int64_t place)
{
	size_t i = 0;

	while (i < d->n && nth(d, i)->place != place)
		i++;
	if (i < d->n)
		remove_nth(d, i);
}

bool
deliveries_take(struct deliveries *d, struct guid id, struct delivery *out)
{
	size_t i = 0;

	while (i < d->n && guid_cmp(&nth(d, i)->id, &id) != 0)
		i++;
	if (i == d->n)
		return false;
	*out = *nth(d, i);
	remove_nth(d, i);
	return true;
}
