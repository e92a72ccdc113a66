#include "config.h"

#include <sys/param.h>

#include "lib/rate.h"

void
rate_advance(struct rate *r, int64_t now)
{
	int64_t window = now / RATE_WINDOW_MS;

	if (window == r->window)
		return;
	r->previous = window - 1 == r->window ? r->current : 0;
	r->current = 0;
	r->window = window;
}

void
rate_add(struct rate *r, int64_t now)
{
	rate_advance(r, now);
	r->current++;
}

struct rate_sample
rate_read(struct rate r, int64_t began, int64_t now)
{
	int64_t ms = RATE_WINDOW_MS + now % RATE_WINDOW_MS;

	rate_advance(&r, now);
	if (began <= now && now - began < ms)
		ms = now - began;
	return (struct rate_sample){r.previous + r.current, ms};
}

double
rate_per_second(struct rate_sample s)
{
	return 1000 * (double)s.count / (double)MAX(s.ms, 1000);
}

bool
rate_limit_admit(struct rate_limit *l, int64_t now)
{
	const int64_t empty_ms =
	    (l->empty_ms > now ? l->empty_ms : now) + l->interval_ms;

	if (empty_ms - now > l->burst * l->interval_ms)
		return false;
	l->empty_ms = empty_ms;
	return true;
}
