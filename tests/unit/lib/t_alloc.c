#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/alloc.h"

#define SPARE_BYTES (64ul << 20)
#define SMALL_BYTES 4000
#define SMALL_ONES  100

/* What this process has mapped. */
static size_t
count_addresses(void)
{
	FILE *f = fopen("/proc/self/statm", "re");
	unsigned long pages = 0;

	assert_non_null(f);
	assert_int_equal(fscanf(f, "%lu", &pages), 1);
	fclose(f);
	return pages * (size_t)sysconf(_SC_PAGESIZE);
}

/* Allocate all that there is, in ever smaller blocks. */
static void
use_up_memory(void)
{
	struct rlimit max = {.rlim_cur = count_addresses() + SPARE_BYTES,
	    .rlim_max = RLIM_INFINITY};
	void *volatile block; /* else the compiler may leave them out */
	size_t n;

	assert_int_equal(setrlimit(RLIMIT_AS, &max), 0);
	/* qemu-user ignores the limit, and the loop would drain the machine. */
	if ((block = malloc(2 * SPARE_BYTES)) != NULL)
		_exit(1);
	for (n = SPARE_BYTES; n >= 16; n /= 2)
		do
			block = malloc(n);
		while (block != NULL);
}

static void
allocate_small_ones(void)
{
	char *copy;
	int i;

	for (i = 0; i < SMALL_ONES; i++) {
		memset(xmalloc(SMALL_BYTES), 1, SMALL_BYTES);
		assert_int_equal(*(char *)xcalloc(1, SMALL_BYTES), 0);
		copy = xasprintf("%s-%d", "copy", i);
		assert_memory_equal(copy, "copy-", 5);
	}
}

static void
small_allocations_succeed_when_memory_is_out(void **state)
{
	int status;
	pid_t pid;

	(void)state;
#ifdef HAVE_SHADOW_MEMORY
	return; /* it maps far more than any limit */
#endif
	free(xmalloc(1));
	if ((pid = fork()) == 0) {
		use_up_memory();
		allocate_small_ones();
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

static void
copies_end_where_they_are_told_to(void **state)
{
	char *whole = xstrdup("some text"), *part = xstrndup("some text", 4),
	     *all = xstrndup("some", 100);

	(void)state;
	assert_string_equal(whole, "some text");
	assert_string_equal(part, "some");
	assert_string_equal(all, "some");
	whole = xrealloc(whole, 100);
	assert_string_equal(whole, "some text");
	free(whole);
	free(part);
	free(all);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(small_allocations_succeed_when_memory_is_out),
	    cmocka_unit_test(copies_end_where_they_are_told_to),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
