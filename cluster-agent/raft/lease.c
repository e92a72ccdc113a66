#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "cluster-agent/raft/lease.h"

/* The timeout, in heartbeats. */
#define CALM_HEARTBEATS 2
#define SLOW_HEARTBEATS 5

#define MAX_TIMEOUT_MS 3000 /* unless the heartbeat itself is that slow */
#define CALM_MS        10000
#define DELAY_FACTOR   4 /* the timeout, in delays */

/* A tenth is left for clocks that run at different speeds. */
int64_t
lease_promise_end(struct promise p)
{
	return p.sent_ms + p.timeout_ms - p.timeout_ms / 10;
}

static int
latest_first(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return (*x < *y) - (*x > *y);
}

int64_t
lease_majority(int64_t *times, size_t n)
{
	if (n == 0)
		return INT64_MAX;
	qsort(times, n, sizeof(*times), latest_first);
	return times[(n + 1) / 2 - 1];
}

struct election_timeout
lease_first_timeout(int64_t heartbeat_ms, int64_t now)
{
	return (struct election_timeout){
	    heartbeat_ms, SLOW_HEARTBEATS * heartbeat_ms, now + CALM_MS, now};
}

int64_t
lease_max_timeout(const struct election_timeout *t)
{
	const int64_t slow = SLOW_HEARTBEATS * t->heartbeat_ms;

	return MAX(slow, MAX_TIMEOUT_MS);
}

void
lease_adopt_timeout(struct election_timeout *t, int64_t ms, int64_t now)
{
	const int64_t min = CALM_HEARTBEATS * t->heartbeat_ms;
	const int64_t max = lease_max_timeout(t);

	t->ms = ms < min ? min : ms > max ? max : ms;
	t->shrink_ms = now + CALM_MS;
}

void
lease_record_delay(struct election_timeout *t, int64_t delay_ms, int64_t now)
{
	const int64_t slow = SLOW_HEARTBEATS * t->heartbeat_ms;
	const int64_t needed = DELAY_FACTOR * delay_ms;

	if (delay_ms <= t->heartbeat_ms || needed <= t->ms / 2) {
		if (now >= t->shrink_ms)
			lease_adopt_timeout(t, t->ms > slow ? slow : 0, now);
	} else if (t->ms < slow) {
		lease_adopt_timeout(t, slow, now);
		t->grow_ms = now + t->ms;
	} else if (needed > t->ms && now >= t->grow_ms) {
		lease_adopt_timeout(t, MIN(needed, 2 * t->ms), now);
		t->grow_ms = now + t->ms;
	} else {
		t->shrink_ms = now + CALM_MS;
	}
}
