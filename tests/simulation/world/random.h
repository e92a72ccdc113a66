/*
 * random - the only source of chance in a run, also for the product.
 */
#ifndef TESTS_SIMULATION_WORLD_RANDOM_H
#define TESTS_SIMULATION_WORLD_RANDOM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

void random_seed(uint64_t);
uint64_t random_next(void);

/* From 0 to n - 1. */
size_t random_below(size_t n);
bool random_one_in(size_t n);

/* Both bounds are included. */
int64_t random_between(int64_t min, int64_t max);

/* The same, but each order of magnitude is equally likely; min is above 0. */
int64_t random_magnitude(int64_t min, int64_t max);

/* A hash of a number.  It draws nothing. */
uint64_t random_hash(uint64_t);

#endif
