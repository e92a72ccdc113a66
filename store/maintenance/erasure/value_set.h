/*
 * value_set - a few erased values, and whether a text still holds one.
 *
 * Capitals of ASCII do not matter.  A value counts inside a longer text too.
 * Below four bytes it must be a word there, or all of the text if it starts
 * with a digit.
 */
#ifndef STORE_MAINTENANCE_ERASURE_VALUE_SET_H
#define STORE_MAINTENANCE_ERASURE_VALUE_SET_H

#include <stdbool.h>

#include "lib/buf.h"

#define VALUE_SET_MAX 500 /* since each is sought in every text */

struct json_t;

/* All zero at first, and private. */
struct value_set {
	struct json_t *values;
	struct buf folded;
};

/* An empty value is ignored.  False: the set is full, or memory ran out. */
bool value_set_add(struct value_set *, struct slice value);

/* Also true if memory runs out, since the text may hold one. */
bool value_set_is_in(struct value_set *, struct slice text);

void value_set_clear(struct value_set *);
void value_set_fini(struct value_set *);

#endif
