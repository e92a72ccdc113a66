/*
 * hash - fast hashes of 64 bits, which are not cryptographic.
 *
 * Segments store the results of hash_mix(), so it must never change.
 */
#ifndef LIB_HASH_H
#define LIB_HASH_H

#include <stdint.h>
#include <string.h>

#include "lib/slice.h"

/* One step of SplitMix64: each bit of the result depends on all of x. */
static inline uint64_t
hash_mix(uint64_t x)
{
	x += UINT64_C(0x9e3779b97f4a7c15);
	x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
	return x ^ x >> 31;
}

/* The result depends on the machine's byte order. */
static inline uint64_t
hash_bytes(uint64_t seed, struct slice bytes)
{
	uint64_t hash = hash_mix(seed ^ bytes.n), word;

	for (; bytes.n >= sizeof(word);
	     bytes = slice_from(bytes, sizeof(word))) {
		memcpy(&word, bytes.p, sizeof(word));
		hash = hash_mix(hash ^ word);
	}
	for (word = 0; bytes.n > 0; bytes.n--)
		word = word << 8 | (unsigned char)bytes.p[bytes.n - 1];
	return hash_mix(hash ^ word);
}

#endif
