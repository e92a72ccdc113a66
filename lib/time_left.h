/*
 * time_left - estimates when long work will end, from its recent rate.
 *
 * Only the last minute or two count, so the estimate follows a change of load.
 */
#ifndef LIB_TIME_LEFT_H
#define LIB_TIME_LEFT_H

#include <stdbool.h>
#include <stdint.h>

#define TIME_LEFT_UNKNOWN (-1)

/* All zero at first. */
struct time_left {
	bool has_begun;
	double last_ratio;
	struct time_left_sample {
		int64_t ms;
		double ratio;
	} older, newer;
};

/*
 * Note that a part of the work, from 0 to 1, is done, and return the seconds
 * left.  Work that resumes may begin above 0.  TIME_LEFT_UNKNOWN: it has just
 * begun, has started over, or does not advance.
 */
int64_t time_left_update(struct time_left *, double ratio, int64_t now_ms);

/* Write ", about 5 min left", or "" for a negative time.  Returns out. */
#define TIME_LEFT_TEXT_SIZE 48
const char *time_left_print(char out[TIME_LEFT_TEXT_SIZE], int64_t seconds);

#endif
