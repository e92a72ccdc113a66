#include "config.h"

#include <stdlib.h>

#include "gateway/http1_proxy.h"
#include "gateway/http2/session.h"
#include "gateway/protocol_detection.h"
#include "gateway/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define METRICS "GET /gateway/metrics "

struct detector {
	struct connection connection;
	struct gateway *gateway;
	uv_tcp_t *tcp;
	struct connection_ends ends;
	int64_t since_ms;
	struct buf received; /* the client's first bytes */
	struct output_buffer output;
	bool has_response; /* the client is expected to close the connection */
	bool is_waiting;   /* for space in the web server's listen backlog */
	uv_shutdown_t end;
};

/* Whether more bytes must come to tell if the client begins with the text. */
static bool
is_undecided(struct slice received, const char *text)
{
	return received.n < strlen(text) &&
	       slice_begins(slice_str(text), received);
}

/* Somebody else has the connection now, or nobody. */
static void
free_detector(struct detector *d)
{
	TAILQ_REMOVE(&d->gateway->connections, &d->connection, link);
	d->gateway->metrics.connections--;
	output_buffer_fini(&d->output);
	buf_fini(&d->received);
	free(d);
}

static void
on_closed(uv_handle_t *tcp)
{
	free_detector(tcp->data);
	transport_free(tcp);
}

static void
close_detector(void *owner)
{
	struct detector *d = owner;

	if (!uv_is_closing((uv_handle_t *)d->tcp))
		uv_close((uv_handle_t *)d->tcp, on_closed);
}

/* What comes now is not wanted, but to close with it unread would lose ours. */
static void
on_rest(uv_stream_t *tcp, ssize_t n, const uv_buf_t *b)
{
	(void)b;
	if (n < 0)
		close_detector(tcp->data);
}

static void
on_written(void *owner)
{
	struct detector *d = owner;

	transport_shutdown(
	    &d->end, (uv_stream_t *)d->tcp, transport_ignore_shutdown);
}

static const struct output_events output_events = {
    .written = on_written, .broken = close_detector};

/* The only response on this connection: the metrics, or where to go instead. */
static void
reply_http1(struct detector *d, bool wants_metrics)
{
	const char *url = d->gateway->options->http_url;
	struct buf *out = &d->output.out, text = {0};

	if (wants_metrics)
		metrics_print(&text, &d->gateway->metrics);
	else if (url == NULL)
		buf_add_str(&text, "This port only accepts HTTP/2.\n");
	else
		buf_printf(&text,
		    "This port only accepts HTTP/2; HTTP/1.1 is served at %s\n",
		    url);
	output_buffer_init(&d->output, &d->gateway->outputs,
	    (uv_stream_t *)d->tcp, &output_events);
	buf_printf(out,
	    "HTTP/1.1 %s\r\nContent-Type: %s\r\n"
	    "Content-Length: %zu\r\nConnection: close\r\n\r\n",
	    wants_metrics ? "200 OK" : "421 Misdirected Request",
	    wants_metrics ? METRICS_TYPE : "text/plain", text.n);
	buf_add_slice(out, buf_slice(&text));
	buf_fini_part(&text, out);
	d->has_response = true;
	output_buffer_flush(&d->output);
	uv_read_stop((uv_stream_t *)d->tcp);
	transport_read_start((uv_stream_t *)d->tcp, on_rest);
}

static void
begin_session(struct detector *d)
{
	uv_read_stop((uv_stream_t *)d->tcp);
	http2_session_begin(
	    d->gateway, d->tcp, &d->ends, buf_slice(&d->received));
	free_detector(d);
}

/* Nothing more is read until the web server has space. */
static void
hand_over(struct detector *d)
{
	uv_read_stop((uv_stream_t *)d->tcp);
	d->is_waiting = !http1_proxy_begin(
	    d->gateway, d->tcp, &d->ends, buf_slice(&d->received));
	if (!d->is_waiting)
		free_detector(d);
}

/* False: the PROXY header is yet to come, or the connection is closed. */
static bool
pass_header(struct detector *d)
{
	struct slice rest = buf_slice(&d->received);
	enum proxy_found found = connection_parse_header(&d->ends, &rest);
	char where[ENDPOINT_TEXT_SIZE];

	if (found == PROXY_WHOLE) {
		memmove(d->received.p, rest.p, rest.n);
		d->received.n = rest.n;
	} else if (found == PROXY_MALFORMED) {
		endpoint_print(where, &d->ends.client);
		if (log_burst_admit(&d->gateway->failures, clock_mono_ms()))
			log_warn("listen",
			    "client=%s closed: proxy= names it, but it sent no "
			    "valid PROXY header",
			    where);
		close_detector(d);
	}
	return found == PROXY_WHOLE || found == PROXY_ABSENT;
}

static void
handle_bytes(struct detector *d, struct slice bytes)
{
	struct slice received;

	buf_add_slice(&d->received, bytes);
	if (buf_failed(&d->received)) {
		close_detector(d);
		return;
	}
	if (!pass_header(d))
		return;
	received = buf_slice(&d->received);
	if (is_undecided(received, PREFACE) || is_undecided(received, METRICS))
		return;
	if (slice_starts(received, PREFACE))
		begin_session(d);
	else if (slice_starts(received, METRICS) ||
		 d->gateway->options->http_socket == NULL)
		reply_http1(d, slice_starts(received, METRICS));
	else
		hand_over(d);
}

static void
on_read(uv_stream_t *tcp, ssize_t n, const uv_buf_t *b)
{
	if (n < 0) {
		transport_notify_close(tcp);
		close_detector(tcp->data);
	} else {
		handle_bytes(tcp->data, slice(b->base, (size_t)n));
	}
}

static void
on_check(void *owner, int64_t now)
{
	struct detector *d = owner;

	if (d->is_waiting) {
		hand_over(d);
		return;
	}
	if (now - d->since_ms < d->gateway->options->silence_ms)
		return;
	if (!d->has_response)
		gateway_record_limit(d->gateway, LIMIT_SILENCE);
	close_detector(d);
}

static void
on_stop(void *owner, int64_t elapsed_ms)
{
	/* A client that has just connected gets the grace period too. */
	if (elapsed_ms > 0)
		close_detector(owner);
}

static const struct connection_ops ops = {1000, on_check, on_stop, NULL};

void
protocol_detection_begin(struct gateway *g, uv_tcp_t *tcp,
    const struct connection_ends *ends, struct slice first)
{
	struct detector *d = xcalloc(1, sizeof(*d));

	d->gateway = g;
	d->tcp = tcp;
	d->ends = *ends;
	d->since_ms = (int64_t)uv_now(&g->loop);
	tcp->data = d;
	d->connection = (struct connection){.ops = &ops, .owner = d};
	TAILQ_INSERT_TAIL(&g->connections, &d->connection, link);
	g->metrics.connections++;
	transport_read_start((uv_stream_t *)tcp, on_read);
	if (first.n > 0)
		handle_bytes(d, first);
}
