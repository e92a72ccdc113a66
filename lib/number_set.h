/*
 * number_set - a compact set of numbers that are added in ascending order.
 *
 * As in a Roaring bitmap, each range of 65,536 is a sorted list or a bitmap. So
 * a number takes one bit where they are dense, two bytes where they are sparse,
 * and 18 if it is alone in its range.
 */
#ifndef LIB_NUMBER_SET_H
#define LIB_NUMBER_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/buf.h"

/* All zero: it is empty.  Its members are private. */
struct number_set {
	struct buf containers, words;
	uint64_t end; /* above all its numbers */
};

/*
 * Add a number below UINT64_MAX; one that is not above all others is ignored.
 * ERR_NO_MEMORY: the set can only be freed.
 */
enum err number_set_add(struct number_set *, uint64_t);

bool number_set_has(const struct number_set *, uint64_t);
size_t number_set_bytes(const struct number_set *);
void number_set_fini(struct number_set *);

#endif
