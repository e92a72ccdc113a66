/*
 * rate - how often something has happened in the last five to ten seconds.
 *
 * It needs no timer, and reading does not change it.  Times are in ms since
 * 1970.
 */
#ifndef LIB_RATE_H
#define LIB_RATE_H

#include <stdint.h>

#define RATE_WINDOW_MS 5000

/* Begins all zero. */
struct rate {
	int64_t window;            /* the time, divided by RATE_WINDOW_MS */
	int64_t current, previous; /* counts: in it, and in the one before */
};

/* Count one. */
void rate_add(struct rate *, int64_t now);

struct rate_sample {
	int64_t count, ms;
};

/* The count of the last two windows, and their length since began. */
struct rate_sample rate_read(struct rate, int64_t began, int64_t now);

/* A sample of less than a second counts as one of a second. */
double rate_per_second(struct rate_sample);

#endif
