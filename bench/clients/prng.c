#include "config.h"

#include <math.h>

#include "bench/clients/prng.h"

static uint64_t
mix(uint64_t x)
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

struct prng
prng_seed(uint8_t purpose, uint64_t n)
{
	return (struct prng){mix(n << 8 | purpose)};
}

uint64_t
prng_next(struct prng *r)
{
	r->state += 0x9e3779b97f4a7c15;
	return mix(r->state);
}

uint64_t
prng_below(struct prng *r, uint64_t limit)
{
	return prng_next(r) % limit;
}

/* Above 0, and at most 1. */
static double
fraction(struct prng *r)
{
	return (double)((prng_next(r) >> 11) + 1) * 0x1p-53;
}

/* The Box-Muller transform. */
double
prng_normal(struct prng *r)
{
	double radius = sqrt(-2 * log(fraction(r)));

	return radius * cos(2 * M_PI * fraction(r));
}
