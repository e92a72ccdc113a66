#include "config.h"

#include "gateway/keep_alive.h"

void
keep_alive_reset(struct keep_alive *k, int64_t now)
{
	*k = (struct keep_alive){.alive_ms = now};
}

enum keep_alive_action
keep_alive_check(
    struct keep_alive *k, const struct keep_alive_limits *limits, int64_t now)
{
	const int64_t overdue_ms = now - k->alive_ms - limits->interval_ms;

	if (overdue_ms < 0)
		return KEEP_ALIVE_WAIT;
	if (!k->is_pinged) {
		k->is_pinged = true;
		k->pinged_ms = now;
		return KEEP_ALIVE_PING;
	}
	if (overdue_ms < limits->timeout_ms ||
	    now - k->pinged_ms < limits->timeout_ms)
		return KEEP_ALIVE_WAIT;
	return KEEP_ALIVE_CLOSE;
}
