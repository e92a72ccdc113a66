#include "config.h"

#include "gateway/gateway.h"
#include "store/base/clock.h"

/* A connection that holds more of all room gets none of its last half. */
#define MODEST_SHARE 16 /* the 16th part */

void
gateway_note_limit(struct gateway *g, enum limit limit)
{
	g->metrics.refused[limit]++;
	if (log_burst_admit(&g->limits, clock_mono_ms()))
		log_warn("limit", "reached: %s", metrics_limit_name(limit));
}

bool
gateway_has_room(struct gateway *g, size_t held, size_t more)
{
	bool is_modest = held <= g->max_unread / MODEST_SHARE;
	size_t most = is_modest ? g->max_unread : g->max_unread / 2;

	if (g->metrics.request_bytes + more <= most)
		return true;
	gateway_note_limit(g, LIMIT_BYTES);
	return false;
}
