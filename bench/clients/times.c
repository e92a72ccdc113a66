#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "bench/clients/times.h"

int64_t
times_now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

void
times_record(struct times *t, int64_t us)
{
	if (t->n == t->size) {
		t->size = t->size == 0 ? 65536 : t->size * 2;
		t->us = realloc(t->us, t->size * sizeof(*t->us));
		if (t->us == NULL)
			abort();
	}
	t->us[t->n++] = (uint32_t)us;
}

static int
compare(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

void
times_print(const char *name, struct times *t)
{
	static const double parts[] = {0.5, 0.9, 0.99, 0.999, 1};
	size_t i, at;

	if (t->n > 0)
		qsort(t->us, t->n, sizeof(*t->us), compare);
	printf(", \"%s\": [", name);
	for (i = 0; t->n > 0 && i < 5; i++) {
		at = (size_t)(parts[i] * (double)(t->n - 1));
		printf("%s%u", i == 0 ? "" : ", ", t->us[at]);
	}
	printf("]");
}

void
times_print_all(const char *name, const struct times *t)
{
	size_t i;

	printf(", \"%s\": [", name);
	for (i = 0; i < t->n; i++)
		printf("%s%u", i == 0 ? "" : ", ", t->us[i]);
	printf("]");
}
