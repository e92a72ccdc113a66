/*
 * stats - /stats and /metrics: how the node does.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "fcgi/http/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/http/routes.h"
#include "fcgi/http/xml_out.h"
#include "fcgi/server/header.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/snapshot.h"
#include "fcgi/service/statistics.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/base/identity.h"
#include "store/node/history.h"

static void
cache_a_second(struct request *r)
{
	bool is_public = r->server->conf->stats_public;

	reply_header(&r->reply, "Cache-Control", "max-age=1, %s",
	    is_public ? "public" : "private");
	reply_header(
	    &r->reply, "Vary", is_public ? "Accept" : "Accept, Authorization");
}

static void
stats(struct request *r)
{
	struct statistics_form form = {.path = r->args,
	    .depth = r->uri.nsegments - 1,
	    .is_flat = header_is(request_query(r, "group"), "false"),
	    .has_metadata = header_is(request_query(r, "metadata"), "true")};

	if (!statistics_may_look(r))
		return;
	if (form.is_flat && form.depth > 0) {
		reply_refuse(&r->reply, 400,
		    "Dynamic stats selection works only with grouping "
		    "enabled");
		return;
	}
	if (!statistics_print(&r->reply.body, r->server, &form)) {
		reply_refuse_why(&r->reply, 404, "Not Found",
		    "There is no statistics group with this name.");
		return;
	}
	if (media_is_xml(r->wanted.type))
		xml_out_replace(&r->reply.body, "stats");
	cache_a_second(r);
}

/* /metrics is in the text format of Prometheus, version 0.0.4. */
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
	r->reply.content_type = "text/plain; version=0.0.4; charset=utf-8";
	cache_a_second(r);
}

/* /stats/history */
#define STEPS 120
#define MOST  (STEPS + 2) /* both ends count */

/* Each with the struct's member of the same line in print_sample(). */
static const char *const columns[] = {"time", "requests", "failures", "appends",
    "events", "timedReads", "readMicroseconds", "timedAppends",
    "appendMicroseconds", "tableBytes", "logBytes", "diskFreeBytes", "behind"};

static void
print_columns(struct json_out *o)
{
	size_t i;

	json_out_open_member(o, "columns", '[');
	for (i = 0; i < sizeof(columns) / sizeof(columns[0]); i++) {
		json_out_item(o);
		json_out_plain(o, slice_str(columns[i]));
	}
	json_out_close(o, ']');
}

static void
print_sample(struct json_out *o, const struct history_sample *s)
{
	const uint64_t values[] = {(uint64_t)s->at_s, s->requests, s->failures,
	    s->appends, s->events, s->timed_reads, s->read_us, s->timed_appends,
	    s->append_us, s->table_bytes, s->log_bytes, s->disk_free_bytes,
	    s->behind};
	size_t i;

	_Static_assert(sizeof(values) / sizeof(values[0]) ==
			   sizeof(columns) / sizeof(columns[0]),
	    "a column for each value");
	json_out_item(o);
	for (i = 0; i < sizeof(values) / sizeof(values[0]); i++)
		buf_printf(o->buf, "%c%" PRIu64, i == 0 ? '[' : ',', values[i]);
	buf_add_char(o->buf, ']');
}

/* Of so many seconds, in about 120 steps.  ERR_IO: errno says why. */
static enum err
print_past(struct buf *b, const char *dir, int64_t seconds)
{
	struct history_sample samples[MOST];
	struct json_out o = {.buf = b};
	int64_t now = clock_now_ticks() / CLOCK_TICKS_PER_S,
		step = (seconds / STEPS + HISTORY_STEP_S - 1) / HISTORY_STEP_S;
	struct history_span span = {.from_s = now - seconds,
	    .to_s = now,
	    .step_s = (step > 0 ? step : 1) * HISTORY_STEP_S};
	int fd = history_open(dir);
	size_t i, n;

	if (fd < 0)
		return ERR_IO;
	n = history_read(fd, &span, samples, MOST);
	close(fd);
	json_out_open(&o, '{');
	json_out_int_member(&o, "stepSeconds", span.step_s);
	print_columns(&o);
	json_out_open_member(&o, "samples", '[');
	for (i = 0; i < n; i++)
		print_sample(&o, &samples[i]);
	json_out_close(&o, ']');
	json_out_close(&o, '}');
	return ERR_OK;
}

static void
past(struct request *r)
{
	struct slice text = request_query(r, "seconds");
	int64_t seconds = 3600;

	if (!statistics_may_look(r))
		return;
	if (text.n > 0 && (!header_int64(text, &seconds) || seconds < 1 ||
			      seconds > HISTORY_MOST_S)) {
		reply_refuse_why(&r->reply, 400, "Bad Request",
		    "seconds must be a number from 1 to 86400 (one day).");
		return;
	}
	if (print_past(&r->reply.body, r->server->conf->data, seconds) !=
	    ERR_OK) {
		reply_error(&r->reply, ERR_IO);
		return;
	}
	cache_a_second(r);
}

/*
 * The reference's connections over its TCP protocol, and those that replicate
 * over it.  Here /clients knows the former, and /gossip the replicas.
 */
static void
no_connections(struct request *r)
{
	if (!statistics_may_look(r))
		return;
	buf_add_str(&r->reply.body, "[]");
	cache_a_second(r);
}

const struct resource h_stats_resources[] = {
    {"/metrics", "GET, OPTIONS", {GET(NULL, metrics)}},
    {"/stats", "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/", "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/history", "GET, OPTIONS", {GET(&media_json, past)}},
    {"/stats/replication", "GET, OPTIONS", {GET(&media_json, no_connections)}},
    {"/stats/tcp", "GET, OPTIONS", {GET(&media_json, no_connections)}},
    {"/stats/*", "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/*/*", "GET, OPTIONS", {GET(&media_stats, stats)}},
    {"/stats/*/*/*", "GET, OPTIONS", {GET(&media_stats, stats)}},
    {.path = NULL},
};
