#include "config.h"

#include <malloc.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/alloc.h"
#include "lib/cgroup.h"
#include "lib/logging/log.h"
#include "lib/memory_limit.h"

/*
 * A block of so many bytes is mapped by itself, and so many free ones may stay
 * at the end of an arena.  With less, an event of 4 MiB costs eight times as
 * much, since the kernel clears each page anew.
 */
#define LARGE_BYTES  (8 * 1024 * 1024)
#define UNUSED_BYTES (8 * 1024 * 1024)

/* An arena takes 64 MiB of addresses, and keeps what its threads have freed. */
#define LEAST_ARENAS   4
#define MOST_ARENAS    32
#define ARENAS_PER_CPU 2

void
alloc_prepare(void)
{
	const size_t n = (size_t)cgroup_processors() * ARENAS_PER_CPU;
	const size_t max = memory_limit_scale(MOST_ARENAS);

	mallopt(M_MMAP_THRESHOLD, (int)memory_limit_scale(LARGE_BYTES));
	mallopt(M_TRIM_THRESHOLD, (int)memory_limit_scale(UNUSED_BYTES));
	mallopt(M_ARENA_MAX, (int)MIN(MAX(n, LEAST_ARENAS), max));
}

void
alloc_give_back(void)
{
	malloc_trim(0);
}

/*
 * It is freed when memory is out, so that small allocations succeed until the
 * requests that took so much have been refused.
 */
#define RESERVE_BYTES (1024 * 1024)

static void *_Atomic reserve;

static bool
give_up_reserve(void)
{
	void *p = atomic_exchange(&reserve, NULL);

	free(p);
	return p != NULL;
}

static void
keep_reserve(void)
{
	void *none = NULL, *p;

	if (atomic_load_explicit(&reserve, memory_order_relaxed) != NULL)
		return;
	p = malloc(RESERVE_BYTES);
	if (!atomic_compare_exchange_strong(&reserve, &none, p))
		free(p);
}

static void *
checked(void *p)
{
	if (p != NULL)
		return p;
	log_error("alloc", "out of memory");
	abort();
}

void *
xrealloc(void *old, size_t n)
{
	void *p;

	keep_reserve();
	do
		p = realloc(old, n == 0 ? 1 : n);
	while (p == NULL && give_up_reserve());
	return checked(p);
}

void *
xmalloc(size_t n)
{
	return xrealloc(NULL, n);
}

void *
xcalloc(size_t n, size_t size)
{
	void *p;

	keep_reserve();
	do
		p = calloc(n == 0 ? 1 : n, size == 0 ? 1 : size);
	while (p == NULL && give_up_reserve());
	return checked(p);
}

char *
xstrndup(const char *s, size_t n)
{
	size_t len = strnlen(s, n);
	char *copy = xmalloc(len + 1);

	memcpy(copy, s, len);
	copy[len] = '\0';
	return copy;
}

char *
xstrdup(const char *s)
{
	return xstrndup(s, strlen(s));
}

char *
xasprintf(const char *fmt, ...)
{
	va_list ap, again;
	char *s;
	int n;

	va_start(ap, fmt);
	va_copy(again, ap);
	n = vsnprintf(NULL, 0, fmt, ap);
	va_end(ap);
	s = n < 0 ? checked(NULL) : xmalloc((size_t)n + 1);
	vsnprintf(s, (size_t)n + 1, fmt, again);
	va_end(again);
	return s;
}
