/*
 * backoff - how long to wait before something that has failed is tried again.
 */
#ifndef LIB_BACKOFF_H
#define LIB_BACKOFF_H

#include <assert.h>
#include <stdint.h>

/* first_ms after one failure, and twice as long after each further one. */
static inline int64_t
backoff_ms(unsigned int failures, int64_t first_ms, int64_t max_ms)
{
	int64_t ms = first_ms;

	assert(failures > 0 && first_ms > 0);
	while (--failures > 0 && ms < max_ms)
		ms *= 2;
	return ms < max_ms ? ms : max_ms;
}

#endif
