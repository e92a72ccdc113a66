#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fcgi/http/metrics/metrics.h"
#include "fcgi/http/response.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/worker/otlp/collector.h"
#include "fcgi/worker/otlp/exporter.h"
#include "fcgi/worker/otlp/messages.h"
#include "fcgi/worker/otlp/metrics.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/files/data_folder.h"
#include "lib/files/files.h"
#include "lib/hex.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/events/protobuf.h"

#define NAME_SIZE 160

#define FLUSH_MS 1000
#define BATCH_BYTES                                                      \
	((size_t)256 << 10)         /* are sent without waiting for that \
				     */
#define MAX_BYTES ((size_t)2 << 20) /* collectors take 4 MiB by gRPC */

struct otlp_exporter {
	struct server *server;
	struct collector *collector;
	int lock; /* the worker that holds it sends the metrics */

	struct loop loop; /* its mutex guards the rest */
	struct buf spans;
	unsigned int dropped;
};

struct span {
	char name[NAME_SIZE], service[NAME_SIZE];
	struct otlp_attributes attributes;
	uint8_t trace_id[TRACE_ID_BYTES];
	uint8_t parent_id[SPAN_ID_BYTES], id[SPAN_ID_BYTES];
};

static ProtobufCBinaryData
decode_id(uint8_t *out, const char *hex)
{
	size_t n;

	for (n = 0; hex[2 * n] != '\0'; n++)
		out[n] = (uint8_t)hex_byte(hex + 2 * n);
	return (ProtobufCBinaryData){n, out};
}

static void
describe_http(struct span *s, const struct request *r)
{
	const char *method = meter_method_name(meter_method(r));

	snprintf(s->name, NAME_SIZE, "%s %s", method, r->route);
	otlp_add_text(&s->attributes, "http.request.method", method);
	otlp_add_text(&s->attributes, "http.route", r->route);
	otlp_add_int(
	    &s->attributes, "http.response.status_code", http_final_status(r));
}

static void
describe_grpc(struct span *s, const struct request *r)
{
	char *method = s->service;

	snprintf(s->name, NAME_SIZE, "%s",
	    *r->route == '/' ? r->route + 1 : "unknown");
	memcpy(s->service, s->name, NAME_SIZE);
	otlp_add_text(&s->attributes, "rpc.system", "grpc");
	otlp_add_text(&s->attributes, "rpc.service", strsep(&method, "/"));
	if (method != NULL)
		otlp_add_text(&s->attributes, "rpc.method", method);
	otlp_add_int(&s->attributes, "rpc.grpc.status_code", r->meter.status);
}

/* It names the route, and no stream or user. */
static void
add_span(struct buf *batch, const struct request *r)
{
	Pb__OtlpStatus status = PB__OTLP_STATUS__INIT;
	Pb__OtlpSpan m = PB__OTLP_SPAN__INIT;
	struct span s = {.name = ""};

	if (getrandom(s.id, sizeof(s.id), 0) != sizeof(s.id))
		return;
	if (r->protocol->is_rpc)
		describe_grpc(&s, r);
	else
		describe_http(&s, r);
	otlp_add_text(&s.attributes, "rill.request.id", r->id);
	m.trace_id = decode_id(s.trace_id, r->trace.trace_id);
	m.parent_id = decode_id(s.parent_id, r->trace.parent_id);
	m.span_id = (ProtobufCBinaryData){sizeof(s.id), s.id};
	m.name = protobuf_bytes(slice_trim(slice_str(s.name)));
	m.end = (uint64_t)clock_now_ticks() * OTLP_NS_PER_TICK;
	m.start = m.end - (uint64_t)(clock_mono_us() - r->came_us) * 1000;
	m.attributes = s.attributes.list;
	m.n_attributes = s.attributes.n;
	if (failure_is_servers(r->failure.err)) {
		status.message =
		    protobuf_bytes(slice_str(failure_cause(r->failure.err)));
		m.status = &status;
	}
	otlp_add_item(batch, &m.base);
}

void
otlp_exporter_record(const struct request *r)
{
	struct otlp_exporter *x = r->server->otlp;

	if (x == NULL || !r->trace.is_sampled || !r->server->conf->otlp_traces)
		return;
	mutex_lock(&x->loop.mutex);
	if (x->spans.n < MAX_BYTES)
		add_span(&x->spans, r);
	else
		x->dropped++;
	if (x->spans.n >= BATCH_BYTES)
		pthread_cond_signal(&x->loop.changed);
	mutex_unlock(&x->loop.mutex);
}

static void
send_spans(struct otlp_exporter *x)
{
	unsigned int dropped;
	struct buf spans;

	mutex_lock(&x->loop.mutex);
	spans = x->spans;
	dropped = x->dropped;
	x->spans = (struct buf){0};
	x->dropped = 0;
	mutex_unlock(&x->loop.mutex);
	if (dropped > 0)
		log_warn("otlp", "dropped %u spans: the collector is too slow",
		    dropped);
	if (spans.n > 0 && !buf_failed(&spans))
		collector_send(x->collector, OTLP_TRACES, buf_slice(&spans));
	buf_fini(&spans);
}

/* Counters survive a restart, so they are as old as their file.  In ticks. */
static int64_t
find_start(const struct server *server)
{
	char *path = xasprintf("%s/" DATA_TALLY, server->conf->data);
	int64_t start = server->started;
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) == 0 &&
	    (st.stx_mask & STATX_BTIME) != 0)
		start = st.stx_btime.tv_sec * CLOCK_TICKS_PER_S;
	free(path);
	return start;
}

static void
send_metrics(struct otlp_exporter *x)
{
	struct request *r = request_make(x->server);
	struct buf batch = {0}, *text = &r->reply.body;

	r->page = page_new();
	r->who = identity_keep(identity_server());
	metrics_scrape(r);
	buf_add_char(text, '\0');
	if (!buf_failed(text))
		otlp_add_metrics(&batch, text->p, find_start(x->server));
	request_free(&r);
	if (batch.n > 0 && !buf_failed(&batch))
		collector_send(x->collector, OTLP_METRICS, buf_slice(&batch));
	buf_fini(&batch);
}

static void *
run_exporter(void *exporter)
{
	struct otlp_exporter *x = exporter;
	const int64_t period_ms = x->server->conf->otlp_seconds * INT64_C(1000);
	int64_t due_ms = 0;

	while (loop_sleep(&x->loop, FLUSH_MS)) {
		send_spans(x);
		if (period_ms == 0 || clock_mono_ms() < due_ms ||
		    flock(x->lock, LOCK_EX | LOCK_NB) != 0)
			continue;
		due_ms = clock_mono_ms() + period_ms;
		send_metrics(x);
	}
	send_spans(x);
	return NULL;
}

struct otlp_exporter *
otlp_exporter_start(struct server *server)
{
	struct otlp_exporter *x;

	if (server->conf->otlp_endpoint == NULL)
		return NULL;
	x = xcalloc(1, sizeof(*x));
	x->server = server;
	x->collector = collector_new(server->conf);
	if ((x->lock = files_open(server->conf->data, DATA_OTLP_LOCK)) < 0)
		log_error(
		    "otlp", "no metrics are sent: " DATA_OTLP_LOCK ": %m");
	loop_start(&x->loop, run_exporter, x, "otlp");
	return x;
}

void
otlp_exporter_stop(struct otlp_exporter **xp)
{
	struct otlp_exporter *x = *xp;

	if (x == NULL)
		return;
	loop_stop(&x->loop);
	collector_free(&x->collector);
	if (x->lock >= 0)
		close(x->lock);
	free(x);
	*xp = NULL;
}
