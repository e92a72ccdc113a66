/*
 * stream_set - a set of streams, by the numbers that origin_number() gives
 * them.
 *
 * Messages that older versions handed out have only the last bits of a number.
 */
#ifndef STORE_GROUPS_DELIVERY_STREAM_SET_H
#define STORE_GROUPS_DELIVERY_STREAM_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Numbers below it are those of older versions. */
#define SOURCE_OLD 16384

/* Begins all zero. */
struct source_set {
	uint64_t *numbers; /* a hash table; 0: free */
	size_t n, size;
	unsigned char last_bits[SOURCE_OLD / 8], old[SOURCE_OLD / 8];
};

void source_set_add(struct source_set *, uint64_t number);

/* Whether this very stream is among them, which no old number tells. */
bool source_set_has(const struct source_set *, uint64_t number);

/* Whether it is, or may be. */
bool source_set_may_have(const struct source_set *, uint64_t number);

void source_set_fini(struct source_set *);

#endif
