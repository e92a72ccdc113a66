#include "config.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/memory_limit.h"

static const struct limit_file {
	const char *controllers; /* as in /proc/self/cgroup */
	const char *mount, *name;
} limit_files[] = {
    {"::", "/sys/fs/cgroup", "memory.max"},
    {"::", "/sys/fs/cgroup", "memory.high"},
    {":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes"},
};

/* A file that says "max" has no number. */
static uint64_t
read_limit(const char *path)
{
	FILE *file = fopen(path, "re");
	uint64_t bytes;

	if (file == NULL)
		return UINT64_MAX;
	if (fscanf(file, "%" SCNu64, &bytes) != 1)
		bytes = UINT64_MAX;
	fclose(file);
	return bytes;
}

/*
 * The least limit from a group up to the top.  A container may see its own
 * group at the top, and none of the folders that the group's path names.
 */
static uint64_t
find_least(const char *root, const struct limit_file *f, const char *group)
{
	const char *end = group + strcspn(group, "\n");
	uint64_t least = UINT64_MAX, bytes;
	char *path;

	while (end != NULL) {
		path = xasprintf("%s%s%.*s/%s", root, f->mount,
		    (int)(end - group), group, f->name);
		bytes = read_limit(path);
		least = MIN(least, bytes);
		free(path);
		end = memrchr(group, '/', (size_t)(end - group));
	}
	return least;
}

uint64_t
memory_limit_of_cgroup(const char *root)
{
	char *path = xasprintf("%s/proc/self/cgroup", root);
	FILE *groups = fopen(path, "re");
	const struct limit_file *f;
	uint64_t least = UINT64_MAX, bytes;
	char line[PATH_MAX];
	const char *at;

	free(path);
	if (groups == NULL)
		return least;
	while (fgets(line, sizeof(line), groups) != NULL)
		for (f = limit_files; f < limit_files + ARRAY_SIZE(limit_files);
		     f++) {
			if ((at = strstr(line, f->controllers)) == NULL)
				continue;
			bytes =
			    find_least(root, f, at + strlen(f->controllers));
			least = MIN(least, bytes);
		}
	fclose(groups);
	return least;
}

uint64_t
memory_limit(void)
{
	const long pages = sysconf(_SC_PHYS_PAGES);
	uint64_t least = memory_limit_of_cgroup("");
	struct rlimit space;

	if (pages > 0)
		least = MIN(
		    least, (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE));
	if (getrlimit(RLIMIT_AS, &space) == 0 &&
	    space.rlim_cur != RLIM_INFINITY)
		least = MIN(least, space.rlim_cur);
	return least;
}
