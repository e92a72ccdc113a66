#include "config.h"

#include <stdlib.h>

#include "store/events/name.h"
#include "store/write/append.h"
#include "store/write/interleave.h"

/* The part that begins at an event: up to where the ranks skip one. */
static struct interleaved
part_at(struct append *a, size_t from)
{
	struct interleaved p = {a, from, 1, a->events[from].rank, 0};
	uint64_t highest = p.ordinal;

	for (; from + p.n < a->n && a->events[from + p.n].rank <= highest + 1;
	     p.n++)
		if (a->events[from + p.n].rank > highest)
			highest++;
	return p;
}

/* Returns how many parts there are, and stores them unless all is NULL. */
static size_t
divide(struct append *a, struct interleaved *all)
{
	struct interleaved p;
	size_t n = 0, from;

	for (; a != NULL; a = a->next)
		for (from = 0; from < a->n; from += p.n) {
			p = part_at(a, from);
			p.index = n++;
			if (all != NULL)
				all[p.index] = p;
		}
	return n;
}

static int
compare_parts(const void *a, const void *b)
{
	const struct interleaved *x = a, *y = b;
	bool is_meta = name_is_meta(x->append->stream);

	if (x->ordinal != y->ordinal)
		return x->ordinal < y->ordinal ? -1 : 1;
	if (is_meta != name_is_meta(y->append->stream))
		return is_meta ? -1 : 1;
	return (x->index > y->index) - (x->index < y->index);
}

enum err
interleave(struct append *list, struct interleaved **parts, size_t *n)
{
	*n = divide(list, NULL);
	if ((*parts = calloc(*n + 1, sizeof(**parts))) == NULL)
		return ERR_NO_MEMORY;
	divide(list, *parts);
	qsort(*parts, *n, sizeof(**parts), compare_parts);
	return ERR_OK;
}
