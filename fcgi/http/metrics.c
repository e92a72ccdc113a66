/*
 * metrics - /metrics, in the text format of Prometheus, version 0.0.4.
 */
#include "config.h"

#include <inttypes.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/service/snapshot.h"
#include "fcgi/service/statistics.h"

#define PREFIX "rill_"

static void
print_head(struct buf *b, const char *name, const char *type, const char *help)
{
	buf_printf(b,
	    "# HELP " PREFIX "%s %s\n"
	    "# TYPE " PREFIX "%s %s\n",
	    name, help, name, type);
}

static void
print_counter(struct buf *b, const char *name, uint64_t value, const char *help)
{
	print_head(b, name, "counter", help);
	buf_printf(b, PREFIX "%s %" PRIu64 "\n", name, value);
}

static void
print_gauge(struct buf *b, const char *name, int64_t value, const char *help)
{
	print_head(b, name, "gauge", help);
	buf_printf(b, PREFIX "%s %" PRId64 "\n", name, value);
}

/* Microseconds as seconds. */
static void
print_seconds(struct buf *b, uint64_t us)
{
	buf_printf(b, "%" PRIu64 ".%06" PRIu64, us / 1000000, us % 1000000);
}

static void
print_requests(struct buf *b, const struct snapshot *s)
{
	enum tally_method m;
	int c;

	print_head(b, "requests_total", "counter",
	    "Requests served, by method and status class.");
	for (m = 0; m < TALLY_METHODS; m++)
		for (c = 0; c < TALLY_CLASSES; c++)
			buf_printf(b,
			    PREFIX "requests_total{method=\"%s\","
				   "status=\"%dxx\"} %" PRIu64 "\n",
			    meter_method_name(m), c + 2,
			    s->sums.requests[m][c]);
}

static void
print_histogram(struct buf *b, const struct snapshot *s, enum tally_timed t)
{
	const char *what = t == TALLY_READ ? "read" : "append";
	const uint64_t *buckets = s->sums.buckets[t];
	uint64_t n = 0;
	size_t i;

	for (i = 0; i < TALLY_LIMITS; i++) {
		n += buckets[i];
		buf_printf(
		    b, PREFIX "request_seconds_bucket{what=\"%s\",le=\"", what);
		print_seconds(b, tally_limits_us[i]);
		buf_printf(b, "\"} %" PRIu64 "\n", n);
	}
	n += buckets[TALLY_LIMITS];
	buf_printf(b,
	    PREFIX "request_seconds_bucket{what=\"%s\",le=\"+Inf\"} %" PRIu64
		   "\n" PREFIX "request_seconds_count{what=\"%s\"} %" PRIu64
		   "\n" PREFIX "request_seconds_sum{what=\"%s\"} ",
	    what, n, what, n, what);
	print_seconds(b, s->sums.timed_us[t]);
	buf_add_char(b, '\n');
}

static void
print_counts(struct buf *b, const struct snapshot *s)
{
	const uint64_t *n = s->sums.counts;

	print_counter(b, "appends_total", n[TALLY_APPENDS],
	    "Successful append and delete requests.");
	print_counter(b, "events_written_total", n[TALLY_EVENTS],
	    "Events written by this node.");
	print_counter(b, "event_bytes_total", n[TALLY_EVENT_BYTES],
	    "Bytes of events in successful appends.");
	print_counter(b, "commits_total", n[TALLY_COMMITS],
	    "Transactions that committed appends.");
	print_head(b, "commit_seconds_total", "counter",
	    "Time spent in transactions that committed appends.");
	buf_add_str(b, PREFIX "commit_seconds_total ");
	print_seconds(b, n[TALLY_COMMIT_US]);
	buf_add_char(b, '\n');
	print_counter(b, "failed_logins_total", n[TALLY_FAILED_LOGINS],
	    "Requests whose credentials were rejected.");
	print_counter(b, "recoveries_total", n[TALLY_RECOVERIES],
	    "Recoveries of the store, including the one at each start.");
	print_counter(b, "repeated_answers_total", n[TALLY_REPEATED],
	    "Reads served from the response cache because nothing had been "
	    "written since.");
}

static void
print_state(struct buf *b, const struct snapshot *s)
{
	enum role_kind kind;

	print_head(b, "role", "gauge",
	    "1 for the node's current role in its cluster, 0 for the others.");
	for (kind = ROLE_NONE; kind <= ROLE_MASTER; kind++)
		buf_printf(b, PREFIX "role{role=\"%s\"} %d\n", role_text(kind),
		    s->role.kind == kind);
	print_gauge(b, "up", s->is_open, "Whether the store is open.");
	print_gauge(b, "waiting_requests", s->living.gauges[TALLY_WAITING],
	    "Long polls waiting for events.");
	print_gauge(b, "queued_appends", s->living.gauges[TALLY_QUEUED],
	    "Appends waiting for the writer.");
}

/* What is known of an open store only. */
static void
print_store(struct buf *b, const struct snapshot *s)
{
	const struct usage *u = &s->usage;

	print_gauge(b, "next_position", (int64_t)s->end,
	    "Position of the next event in $all.");
	print_gauge(b, "table_bytes", (int64_t)u->table_bytes,
	    "Size of the store's tables.");
	print_gauge(b, "log_bytes", (int64_t)u->log_bytes,
	    "Size of the store's log files.");
	print_gauge(b, "last_checkpoint_timestamp_seconds",
	    u->library.checkpoint_s, "When the last checkpoint was written.");
	print_counter(b, "cache_hits_total", u->library.cache_hits,
	    "Pages found in the cache since the last recovery.");
	print_counter(b, "cache_misses_total", u->library.cache_misses,
	    "Pages not found in the cache since the last recovery.");
}

static void
print_groups(struct buf *b, const struct group_sums *s)
{
	print_gauge(b, "groups", (int64_t)s->n, "Consumer groups.");
	print_gauge(b, "group_most_behind", (int64_t)s->most_behind,
	    "Largest backlog of any consumer group, in messages.");
	print_gauge(b, "messages_out", (int64_t)s->out,
	    "Messages in flight: delivered but not yet acknowledged.");
	print_gauge(b, "messages_to_retry", (int64_t)s->waiting,
	    "Messages awaiting retry.");
	print_gauge(
	    b, "messages_parked", (int64_t)s->parked, "Parked messages.");
	print_gauge(b, "messages_delivered", (int64_t)s->delivered,
	    "Messages delivered so far by the existing groups.");
	print_gauge(b, "messages_answered", (int64_t)s->answered,
	    "Messages that consumers of the existing groups have acknowledged "
	    "or rejected.");
}

static void
print_machine(struct buf *b, const struct snapshot *s)
{
	print_gauge(b, "disk_bytes", (int64_t)s->usage.disk_bytes,
	    "Size of the file system that holds the data folder.");
	print_gauge(b, "disk_free_bytes", (int64_t)s->usage.disk_free_bytes,
	    "Free space on the file system that holds the data folder.");
	print_gauge(b, "processes", (int64_t)s->living.npids,
	    "Processes of the node: the agent and the workers.");
	print_gauge(b, "threads", (int64_t)s->threads,
	    "Threads of the node's processes.");
	print_gauge(b, "resident_memory_bytes", (int64_t)s->resident_bytes,
	    "Resident memory of the node's processes; shared memory is counted "
	    "once per process.");
	print_gauge(b, "open_files", (int64_t)s->open_files,
	    "Open files of the node's processes, where they can be counted.");
}

static void
metrics(struct request *r)
{
	struct buf *b = &r->reply.body;
	struct snapshot s;

	if (!statistics_may_look(r))
		return;
	snapshot_take(&s, r->server);
	print_requests(b, &s);
	print_head(b, "request_seconds", "histogram",
	    "Time from a request's arrival at the worker to its response.");
	print_histogram(b, &s, TALLY_READ);
	print_histogram(b, &s, TALLY_APPEND);
	print_counts(b, &s);
	print_state(b, &s);
	if (s.is_open) {
		print_store(b, &s);
		print_groups(b, &s.groups);
	}
	print_machine(b, &s);
	r->http->content_type = "text/plain; version=0.0.4; charset=utf-8";
	caching_for_stats(r);
}

const struct resource http_metrics_routes[] = {
    {"/metrics", "GET, OPTIONS", {GET(NULL, metrics)}},
    {.path = NULL},
};
