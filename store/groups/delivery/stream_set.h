/*
 * stream_set - a set of streams, by the numbers that group_feed_number() gives
 * them.
 *
 * Messages that older versions delivered have only the last bits of a number.
 */
#ifndef STORE_GROUPS_DELIVERY_STREAM_SET_H
#define STORE_GROUPS_DELIVERY_STREAM_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Numbers below it are those of older versions. */
#define STREAM_SET_OLD 16384

/* Begins all zero. */
struct stream_set {
	uint64_t *numbers; /* a hash table; 0: free */
	size_t n, size;
	unsigned char last_bits[STREAM_SET_OLD / 8], old[STREAM_SET_OLD / 8];
};

void stream_set_add(struct stream_set *, uint64_t number);

/* Whether this very stream is among them, which no old number tells. */
bool stream_set_has(const struct stream_set *, uint64_t number);

/* Whether it is, or may be. */
bool stream_set_may_have(const struct stream_set *, uint64_t number);

void stream_set_fini(struct stream_set *);

#endif
