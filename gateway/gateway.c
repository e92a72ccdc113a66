#include "config.h"

#include <sys/param.h>

#include "gateway/gateway.h"
#include "lib/clock.h"
#include "lib/net/fastcgi.h"

/* A connection that holds more of the capacity gets none of its last half. */
#define MODEST_SHARE 16 /* the 16th part */

/* Listeners, idle connections to workers and the like. */
#define OTHER_FILES 128

static uint64_t
count_usable_files(const struct gateway *g)
{
	return g->max_files - MIN(g->max_files / 2, OTHER_FILES);
}

/*
 * Each connection takes a descriptor for itself, and one for the web server or
 * its next call.
 */
static uint64_t
count_used_files(const struct gateway *g)
{
	return 2 * (g->metrics.connections + g->metrics.proxies) +
	       worker_pool_count_busy(&g->workers, false) +
	       worker_pool_count_busy(&g->workers, true);
}

bool
gateway_has_files(const struct gateway *g)
{
	return count_used_files(g) < count_usable_files(g);
}

/* The last quarter is for a kind that has little, and for short calls. */
void
gateway_add_file_limit(const struct gateway *g, struct upstream_request *a)
{
	uint64_t usable = count_usable_files(g);
	char text[BUF_INT_SIZE];
	struct buf pair = {0};

	if (a->channel == NULL || count_used_files(g) <= usable - usable / 4 ||
	    worker_pool_count_busy(&g->workers, a->is_duplex) <= usable / 16)
		return;
	fastcgi_add_pair(&pair, slice_str("RILL_FILE_LIMIT"),
	    slice(text, buf_print_int(text, (int64_t)g->max_files)));
	fastcgi_add_content(upstream_out(a), FASTCGI_PARAMS, buf_slice(&pair));
	buf_fini_part(&pair, upstream_out(a));
}

void
gateway_record_limit(struct gateway *g, enum limit limit)
{
	g->metrics.refused[limit]++;
	if (log_burst_admit(&g->limits, clock_mono_ms()))
		log_warn("limit", "reached: %s", metrics_limit_name(limit));
}

bool
gateway_has_space(struct gateway *g, size_t held, size_t more)
{
	bool is_modest = held <= g->max_unread / MODEST_SHARE;
	size_t max = is_modest ? g->max_unread : g->max_unread / 2;

	if (g->metrics.request_bytes + more <= max)
		return true;
	gateway_record_limit(g, LIMIT_BYTES);
	return false;
}
