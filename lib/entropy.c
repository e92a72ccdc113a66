#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "lib/entropy.h"
#include "lib/logging/log.h"

#define MAX_BYTES 256 /* so many come at once, or not at all */

void
entropy_fill(void *p, size_t n)
{
	assert(n <= MAX_BYTES);
	/* It waits, and can be interrupted, only early in a boot. */
	while (getrandom(p, n, 0) != (ssize_t)n)
		if (errno != EINTR) {
			log_error("entropy", "reading random bytes: %m");
			abort();
		}
}

/* With 64 bits, the remainder's bias is below one in four billion. */
uint32_t
entropy_below(uint32_t n)
{
	uint64_t bits;

	assert(n > 0);
	entropy_fill(&bits, sizeof(bits));
	return (uint32_t)(bits % n);
}
