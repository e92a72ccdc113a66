/* The limits of control groups, from files laid out as the kernel has them. */
#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/alloc.h"
#include "lib/cgroup.h"
#include "lib/files/files.h"
#include "lib/memory_limit.h"
#include "tests/unit/fixtures/store.h"

struct file {
	const char *path, *text;
};

static void
write_file(const char *root, const struct file *file)
{
	char *path = xasprintf("%s/%s", root, file->path), *slash;

	for (slash = path + strlen(root); (slash = strchr(slash + 1, '/'));) {
		*slash = '\0';
		mkdir(path, 0700);
		*slash = '/';
	}
	*(slash = strrchr(path, '/')) = '\0';
	assert_int_equal(files_write(path, slash + 1, file->text), 0);
	free(path);
}

/* The list ends with a path that is NULL. */
static uint64_t
read_with(const struct file *files, enum cgroup_value value)
{
	struct fixture f;
	uint64_t bytes;

	fixture_make_dir(&f);
	for (; files->path != NULL; files++)
		write_file(f.dir, files);
	bytes = cgroup_read(f.dir, value);
	fixture_remove_dir(&f);
	return bytes;
}

static void
a_container_has_its_limit_at_the_top(void **state)
{
	static const struct file files[] = {{"proc/self/cgroup", "0::/\n"},
	    {"sys/fs/cgroup/memory.max", "2147483648\n"},
	    {"sys/fs/cgroup/memory.high", "max\n"}, {NULL, NULL}};

	(void)state;
	assert_int_equal(read_with(files, CGROUP_MEMORY), 2147483648);
}

static void
the_use_is_that_of_the_own_group(void **state)
{
	static const struct file files[] = {{"proc/self/cgroup", "0::/rill\n"},
	    {"sys/fs/cgroup/rill/memory.stat",
		"anon 700\nfile 9000\nshmem 300\ninactive_anon 5\n"},
	    {"sys/fs/cgroup/memory.stat", "anon 1\nshmem 1\n"}, {NULL, NULL}};

	(void)state;
	assert_int_equal(read_with(files, CGROUP_ANONYMOUS), 700);
	assert_int_equal(read_with(files, CGROUP_SHARED), 300);
}

static void
the_least_limit_above_a_unit_counts(void **state)
{
	static const struct file files[] = {
	    {"proc/self/cgroup", "0::/system.slice/rill.service\n"},
	    {"sys/fs/cgroup/system.slice/rill.service/memory.max", "9000\n"},
	    {"sys/fs/cgroup/system.slice/memory.high", "5000\n"},
	    {"sys/fs/cgroup/other.slice/memory.max", "1000\n"}, {NULL, NULL}};

	(void)state;
	assert_int_equal(read_with(files, CGROUP_MEMORY), 5000);
}

static void
version_1_names_a_group_that_a_container_cannot_see(void **state)
{
	static const struct file files[] = {
	    {"proc/self/cgroup", "5:cpu,cpuacct:/a\n4:memory:/docker/0f3a\n"},
	    {"sys/fs/cgroup/memory/memory.limit_in_bytes", "134217728\n"},
	    {NULL, NULL}};

	(void)state;
	assert_int_equal(read_with(files, CGROUP_MEMORY), 134217728);
}

static void
without_a_readable_number_there_is_no_limit(void **state)
{
	static const struct file files[] = {{"proc/self/cgroup", "0::/a\n"},
	    {"sys/fs/cgroup/a/memory.max", "max\n"},
	    {"sys/fs/cgroup/memory.max", ""}, {NULL, NULL}};

	(void)state;
	assert_true(read_with(files, CGROUP_MEMORY) == UINT64_MAX);
	assert_true(read_with(files + 3, CGROUP_MEMORY) == UINT64_MAX);
}

static void
version_2_has_tasks_processors_and_kills(void **state)
{
	static const struct file files[] = {{"proc/self/cgroup", "0::/a\n"},
	    {"sys/fs/cgroup/pids.max", "100\n"},
	    {"sys/fs/cgroup/a/pids.max", "max\n"},
	    {"sys/fs/cgroup/cpu.max", "max 100000\n"},
	    {"sys/fs/cgroup/a/cpu.max", "75000 50000\n"},
	    {"sys/fs/cgroup/a/memory.events", "max 9\noom 5\noom_kill 3\n"},
	    {NULL, NULL}};

	(void)state;
	assert_int_equal(read_with(files, CGROUP_TASKS), 100);
	assert_int_equal(read_with(files, CGROUP_CPUS), 2);
	assert_int_equal(read_with(files, CGROUP_OOM_KILLS), 3);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_container_has_its_limit_at_the_top),
	    cmocka_unit_test(the_use_is_that_of_the_own_group),
	    cmocka_unit_test(the_least_limit_above_a_unit_counts),
	    cmocka_unit_test(
		version_1_names_a_group_that_a_container_cannot_see),
	    cmocka_unit_test(without_a_readable_number_there_is_no_limit),
	    cmocka_unit_test(version_2_has_tasks_processors_and_kills),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
