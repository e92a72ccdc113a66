#include "config.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/array_size.h"
#include "lib/cgroup.h"

#define DEFAULT_PERIOD_US 100000

static const struct cgroup_file {
	enum cgroup_value value;
	const char *controllers; /* as in /proc/self/cgroup */
	const char *mount, *name;
	const char *key; /* that stands before the number */
} files[] = {
    {CGROUP_MEMORY, "::", "", "memory.max", ""},
    {CGROUP_MEMORY, "::", "", "memory.high", ""},
    {CGROUP_MEMORY, ":memory:", "/memory", "memory.limit_in_bytes", ""},
    {CGROUP_TASKS, "::", "", "pids.max", ""},
    {CGROUP_TASKS, ":pids:", "/pids", "pids.max", ""},
    {CGROUP_CPUS, "::", "", "cpu.max", ""},
    {CGROUP_CPUS, ":cpu:", "/cpu", "cpu.cfs_quota_us", ""},
    {CGROUP_CPUS, ":cpu,cpuacct:", "/cpu", "cpu.cfs_quota_us", ""},
    {CGROUP_OOM_KILLS, "::", "", "memory.events", "oom_kill "},
    {CGROUP_OOM_KILLS, ":memory:", "/memory", "memory.oom_control",
	"oom_kill "},
    {CGROUP_ANONYMOUS, "::", "", "memory.stat", "anon "},
    {CGROUP_ANONYMOUS, ":memory:", "/memory", "memory.stat", "total_rss "},
    {CGROUP_SHARED, "::", "", "memory.stat", "shmem "},
    {CGROUP_SHARED, ":memory:", "/memory", "memory.stat", "total_shmem "},
};

/* No limit is written as "max" or -1. */
static uint64_t
parse_value(const char *text, const struct cgroup_file *f)
{
	const char *at = strstr(text, f->key);
	uint64_t n, period;
	char *end;

	if (at == NULL || strspn(at + strlen(f->key), "0123456789") == 0)
		return CGROUP_UNLIMITED;
	n = strtoull(at + strlen(f->key), &end, 10);
	if (f->value != CGROUP_CPUS)
		return n;
	period = strtoull(end, NULL, 10);
	return howmany(n, period > 0 ? period : DEFAULT_PERIOD_US);
}

static uint64_t
read_value(const char *path, const struct cgroup_file *f)
{
	FILE *file = fopen(path, "re");
	char text[4096];

	if (file == NULL)
		return CGROUP_UNLIMITED;
	text[fread(text, 1, sizeof(text) - 1, file)] = '\0';
	fclose(file);
	return parse_value(text, f);
}

/*
 * A container may see its own group at the top, and none of the folders that
 * the group's path names.
 */
static uint64_t
find_least(const char *root, const struct cgroup_file *f, const char *group)
{
	const char *end = group + strcspn(group, "\n");
	uint64_t least = CGROUP_UNLIMITED, n;
	char path[2 * PATH_MAX];

	while (end != NULL) {
		snprintf(path, sizeof(path), "%s/sys/fs/cgroup%s%.*s/%s", root,
		    f->mount, (int)(end - group), group, f->name);
		n = read_value(path, f);
		if (f->value >= CGROUP_OOM_KILLS && n != CGROUP_UNLIMITED)
			return n;
		least = MIN(least, n);
		end = memrchr(group, '/', (size_t)(end - group));
	}
	return least;
}

uint64_t
cgroup_read(const char *root, enum cgroup_value value)
{
	uint64_t least = CGROUP_UNLIMITED, n;
	const struct cgroup_file *f;
	char line[PATH_MAX];
	const char *at;
	FILE *groups;

	snprintf(line, sizeof(line), "%s/proc/self/cgroup", root);
	if ((groups = fopen(line, "re")) == NULL)
		return least;
	while (fgets(line, sizeof(line), groups) != NULL)
		for (f = files; f < files + ARRAY_SIZE(files); f++) {
			if (f->value != value ||
			    (at = strstr(line, f->controllers)) == NULL)
				continue;
			n = find_least(root, f, at + strlen(f->controllers));
			least = MIN(least, n);
		}
	fclose(groups);
	return least;
}

unsigned int
cgroup_processors(void)
{
	const uint64_t quota = cgroup_read("", CGROUP_CPUS);
	const long online = sysconf(_SC_NPROCESSORS_ONLN);

	return online < 1 || quota < 1
		   ? 1
		   : (unsigned int)MIN(quota, (uint64_t)online);
}
