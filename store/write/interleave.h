/*
 * interleave - the order in which a list of appends writes its events.
 *
 * Events are written by their ranks, so those of several streams can alternate
 * in $all.  Each stream's own order is kept, whatever the ranks say.  Among
 * equal ranks, metastreams come first, and then the order of the list counts.
 */
#ifndef STORE_WRITE_INTERLEAVE_H
#define STORE_WRITE_INTERLEAVE_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct append;

/* Events of one append that are written in a row. */
struct interleaved {
	struct append *append;
	size_t from, n;
	uint32_t ordinal; /* of the first */
	size_t index;     /* its place before sorting */
};

/* Divide a list into *n parts, in order.  Free *parts.  ERR_NO_MEMORY. */
enum err interleave(struct append *list, struct interleaved **parts, size_t *n);

#endif
