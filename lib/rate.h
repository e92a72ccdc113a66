/*
 * rate - how often something has happened in the last five to ten seconds, and
 * how often it may.
 *
 * It needs no timer, and reading does not change it.  Times are in ms since
 * 1970.
 */
#ifndef LIB_RATE_H
#define LIB_RATE_H

#include <stdbool.h>
#include <stdint.h>

#define RATE_WINDOW_MS 5000

/* Begins all zero. */
struct rate {
	int64_t window;            /* the time, divided by RATE_WINDOW_MS */
	int64_t current, previous; /* counts: in it, and in the one before */
};

/* Go to the window of a time, even an earlier one. */
void rate_advance(struct rate *, int64_t now);

/* Count one. */
void rate_add(struct rate *, int64_t now);

struct rate_sample {
	int64_t count, ms;
};

/* The count of the last two windows, and their length since began. */
struct rate_sample rate_read(struct rate, int64_t began, int64_t now);

/* A sample of less than a second counts as one of a second. */
double rate_per_second(struct rate_sample);

/* A leaky bucket: a burst at once, then one per interval. */
struct rate_limit {
	int64_t burst, interval_ms;
	int64_t empty_ms; /* when a whole burst is allowed again; begins as 0 */
};

/* Count one, if it is allowed.  now is of clock_mono_ms(). */
bool rate_limit_admit(struct rate_limit *, int64_t now);

#endif
