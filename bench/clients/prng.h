/*
 * prng - pseudorandom values that are the same in every run, by SplitMix64.
 *
 * Seeding takes a few instructions, so each value can have its own generator.
 */
#ifndef BENCH_CLIENTS_PRNG_H
#define BENCH_CLIENTS_PRNG_H

#include <stdint.h>

struct prng {
	uint64_t state;
};

/* Different pairs give unrelated sequences.  n is below 2^56. */
struct prng prng_seed(uint8_t purpose, uint64_t n);

uint64_t prng_next(struct prng *);

/* From 0 to limit - 1. */
uint64_t prng_below(struct prng *, uint64_t limit);

/* Normally distributed, with mean 0 and standard deviation 1. */
double prng_normal(struct prng *);

#endif
