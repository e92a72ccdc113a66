#include "config.h"

#include <sys/param.h>
#include <sys/random.h>
#include <uuid/uuid.h>

#include "tests/simulation/world/random.h"
#include "tests/simulation/world/replace.h"

static uint64_t state; /* of SplitMix64 */

uint64_t
random_hash(uint64_t x)
{
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

void
random_seed(uint64_t seed)
{
	state = random_hash(seed);
}

uint64_t
random_next(void)
{
	return random_hash(state += 0x9e3779b97f4a7c15);
}

size_t
random_below(size_t n)
{
	return (size_t)((random_next() >> 32) * n >> 32);
}

bool
random_one_in(size_t n)
{
	return random_below(n) == 0;
}

int64_t
random_between(int64_t min, int64_t max)
{
	return min + (int64_t)random_below((size_t)(max - min + 1));
}

int64_t
random_magnitude(int64_t min, int64_t max)
{
	size_t doublings = 1;

	while (min << doublings < max)
		doublings++;
	min <<= random_below(doublings);
	return random_between(min, MIN(2 * min, max));
}

static ssize_t
sim_getrandom(void *out, size_t n, unsigned int flags)
{
	for (size_t i = 0; i < n; i++)
		((unsigned char *)out)[i] = (unsigned char)random_next();
	return (ssize_t)n;
}
REPLACE(getrandom, sim_getrandom);

static void
sim_uuid(uuid_t out)
{
	sim_getrandom(out, sizeof(uuid_t), 0);
	out[6] = (out[6] & 0x0f) | 0x40; /* the version */
}
REPLACE(uuid_generate_random, sim_uuid);
