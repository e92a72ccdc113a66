#include "config.h"

#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/cgroup.h"
#include "lib/memory_limit.h"

#define AMPLE_MIB    1024
#define SMALLEST_MIB 64

/* What a node takes before it has served anything. */
#define IDLE_MIB       96
#define MIN_BUDGET_MIB 8

uint64_t
memory_limit(void)
{
	const long pages = sysconf(_SC_PHYS_PAGES);
	uint64_t least = cgroup_read("", CGROUP_MEMORY);
	struct rlimit space;

	if (pages > 0)
		least = MIN(
		    least, (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE));
	if (getrlimit(RLIMIT_AS, &space) == 0 &&
	    space.rlim_cur != RLIM_INFINITY)
		least = MIN(least, space.rlim_cur);
	return least;
}

size_t
memory_limit_scale(size_t n)
{
	const uint64_t limit = cgroup_read("", CGROUP_MEMORY) >> 20;
	uint64_t mib;

	for (mib = AMPLE_MIB; mib > MAX(limit, SMALLEST_MIB); mib /= 2)
		n /= 2;
	return n;
}

unsigned int
memory_limit_budget(unsigned int mib, unsigned int parts)
{
	const uint64_t limit = cgroup_read("", CGROUP_MEMORY) >> 20;
	const uint64_t part = (limit - MIN(limit, IDLE_MIB)) / parts;

	return (unsigned int)MIN(mib, MAX(part, MIN_BUDGET_MIB));
}
