/*
 * consumer_timings - a consumer's extra statistics: how long it took to
 * acknowledge its last thousand messages.
 */
#ifndef FCGI_SERVICE_CONSUMER_TIMINGS_H
#define FCGI_SERVICE_CONSUMER_TIMINGS_H

#include <stddef.h>
#include <stdint.h>

#include "store/bdb/tables/consumers.h"

#define TIMINGS_KEPT 1000

/* Begins all zero. */
struct timings {
	int64_t ms[TIMINGS_KEPT];
	uint64_t n; /* ever added */
};

/* It is rounded up to whole milliseconds. */
void timings_add(struct timings *, int64_t us);

/* Their mean and percentiles, in ms.  There must be at least one. */
void timings_summarize(const struct timings *, int64_t out[CONSUMER_TIMINGS]);

/* What KurrentDB's clients call each of those. */
const char *timings_name(size_t i);

#endif
