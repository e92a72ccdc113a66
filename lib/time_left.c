#include "config.h"

#include <assert.h>
#include <stdio.h>

#include "lib/time_left.h"

#define MIN_SPAN_MS 1000
#define WINDOW_MS   60000
#define MAX_SECONDS (365 * 86400)

/* A total that grows sets the ratio back a little, without starting over. */
#define MAX_SETBACK 0.05

int64_t
time_left_update(struct time_left *t, double ratio, int64_t now_ms)
{
	const struct time_left_sample now = {now_ms, ratio};
	double seconds;

	assert(ratio >= 0 && ratio <= 1);
	if (!t->has_begun || ratio < t->last_ratio - MAX_SETBACK)
		*t = (struct time_left){true, ratio, now, now};
	t->last_ratio = ratio;
	if (now_ms - t->newer.ms >= WINDOW_MS) {
		t->older = t->newer;
		t->newer = now;
	}
	if (now_ms - t->older.ms < MIN_SPAN_MS || ratio <= t->older.ratio)
		return TIME_LEFT_UNKNOWN;
	seconds = (double)(now_ms - t->older.ms) / 1000 * (1 - ratio) /
		  (ratio - t->older.ratio);
	return seconds > MAX_SECONDS ? TIME_LEFT_UNKNOWN
				     : (int64_t)(seconds + 0.5);
}

const char *
time_left_print(char out[TIME_LEFT_TEXT_SIZE], int64_t seconds)
{
	const char *unit = "s";
	double n = (double)seconds;

	if (n >= 120) {
		n /= 60;
		unit = "min";
	}
	if (n >= 120) {
		n /= 60;
		unit = "h";
	}
	out[0] = '\0';
	if (seconds >= 0)
		snprintf(out, TIME_LEFT_TEXT_SIZE, ", about %lld %s left",
		    (long long)(n + 0.5), unit);
	return out;
}
