#include "config.h"

#include <glob.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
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

/* A node's cache, its clients' input and its own work may take the others. */
#define MEMORY_PER_SHARE 4
#define SHARE_PER_CACHE  4
#define MIN_SHARE_BYTES  ((uint64_t)16 << 20)

static uint64_t share = UINT64_MAX;

uint64_t
memory_limit(void)
{
	const long pages = sysconf(_SC_PHYS_PAGES);
	uint64_t least = MIN(cgroup_read("", CGROUP_MEMORY), share);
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
	const uint64_t limit = MIN(cgroup_read("", CGROUP_MEMORY), share) >> 20;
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

static bool
names_agent(const char *path)
{
	FILE *file = fopen(path, "re");
	char name[32];
	bool does;

	if (file == NULL)
		return false;
	does = fgets(name, sizeof(name), file) != NULL &&
	       strcmp(name, "rill-agent\n") == 0;
	fclose(file);
	return does;
}

/* Any node counts, since a command may work on another folder than its. */
static bool
is_beside_node(void)
{
	bool is = false;
	glob_t found;
	char **path;

	if (glob("/proc/[0-9]*/comm", GLOB_NOSORT, NULL, &found) != 0)
		return false;
	for (path = found.gl_pathv; *path != NULL && !is; path++)
		is = names_agent(*path);
	globfree(&found);
	return is;
}

uint64_t
memory_limit_unused(void)
{
	const uint64_t limit = cgroup_read("", CGROUP_MEMORY),
		       anonymous = cgroup_read("", CGROUP_ANONYMOUS),
		       shared = cgroup_read("", CGROUP_SHARED);

	if (anonymous == CGROUP_UNLIMITED || shared == CGROUP_UNLIMITED)
		return is_beside_node() ? limit / 2 : limit;
	return limit - MIN(limit, anonymous + shared);
}

void
memory_limit_share(void)
{
	uint64_t part, unused;
	FILE *score;

	if (share != UINT64_MAX || !is_beside_node())
		return;
	part = memory_limit() / MEMORY_PER_SHARE;
	unused = memory_limit_unused();
	share = MAX(MIN(part, unused), MIN_SHARE_BYTES);
	if ((score = fopen("/proc/self/oom_score_adj", "we")) != NULL) {
		fputs("1000", score);
		fclose(score);
	}
}

size_t
memory_limit_cap(size_t n)
{
	return (size_t)MIN(n, share / SHARE_PER_CACHE);
}
