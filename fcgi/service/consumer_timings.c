#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "fcgi/service/consumer_timings.h"

/* The mean comes first.  A quintile is given by its lower end. */
static const struct {
	const char *name;
	size_t permille;
} figures[CONSUMER_TIMINGS] = {{"Mean", 0}, {"Median", 500}, {"Fastest", 0},
    {"Quintile 1", 0}, {"Quintile 2", 200}, {"Quintile 3", 400},
    {"Quintile 4", 600}, {"Quintile 5", 800}, {"90%", 900}, {"95%", 950},
    {"99%", 990}, {"99.5%", 995}, {"99.9%", 999}, {"Highest", 1000}};

void
timings_add(struct timings *t, int64_t us)
{
	t->ms[t->n++ % TIMINGS_KEPT] = (us + 999) / 1000;
}

static int
compare_times(const void *a, const void *b)
{
	const int64_t *one = a, *other = b;

	return (*one > *other) - (*one < *other);
}

void
timings_summarize(const struct timings *t, int64_t out[CONSUMER_TIMINGS])
{
	size_t i, rank, n = t->n < TIMINGS_KEPT ? (size_t)t->n : TIMINGS_KEPT;
	int64_t sorted[TIMINGS_KEPT], sum = 0;

	assert(n > 0);
	memcpy(sorted, t->ms, sizeof(sorted));
	qsort(sorted, n, sizeof(sorted[0]), compare_times);
	for (i = 0; i < n; i++)
		sum += sorted[i];
	out[0] = sum / (int64_t)n;
	for (i = 1; i < CONSUMER_TIMINGS; i++) {
		rank = n * figures[i].permille / 1000;
		out[i] = sorted[rank < n ? rank : n - 1];
	}
}

const char *
timings_name(size_t i)
{
	return figures[i].name;
}
