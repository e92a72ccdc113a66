#include "config.h"

#include <stdlib.h>

#include "gateway/protocol_detection.h"
#include "gateway/gateway.h"
#include "gateway/http1_proxy.h"
#include "gateway/http2/session.h"
#include "store/base/alloc.h"

#define PREFACE "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
#define METRICS "GET /gateway/metrics "

enum begins { BEGINS_OTHERWISE, BEGINS_SO, MAY_BEGIN_SO };

static enum begins
begins_with(struct slice said, const char *first)
{
	size_t n = strlen(first);

	if (said.n >= n)
		return slice_starts(said, first) ? BEGINS_SO : BEGINS_OTHERWISE;
	return slice_begins(slice(first, n), said) ? MAY_BEGIN_SO
						   : BEGINS_OTHERWISE;
}

/* Somebody else has the connection now, or nobody. */
static void
free_door(struct door *d)
{
	TAILQ_REMOVE(&d->gateway->doors, d, link);
	d->gateway->metrics.connections--;
	output_buffer_fini(&d->output);
	buf_fini(&d->said);
	free(d);
}

static void
on_closed(uv_handle_t *tcp)
{
	free_door(tcp->data);
	free(tcp);
}

void
door_close(struct door *d)
{
	if (!uv_is_closing((uv_handle_t *)d->tcp))
		uv_close((uv_handle_t *)d->tcp, on_closed);
}

/* What comes now is not wanted, but to close with it unread would lose ours. */
static void
on_rest(uv_stream_t *tcp, ssize_t n, const uv_buf_t *b)
{
	(void)b;
	if (n < 0)
		door_close(tcp->data);
}

static void
on_written(struct output_buffer *o)
{
	struct door *d =
	    (struct door *)((char *)o - offsetof(struct door, output));

	uv_shutdown(&d->end, (uv_stream_t *)d->tcp, NULL);
}

static void
on_broken(struct output_buffer *o)
{
	door_close((struct door *)((char *)o - offsetof(struct door, output)));
}

static const struct output_events output_events = {
    .written = on_written, .broken = on_broken};

/* The only answer on this connection. */
static void
answer_http1(
    struct door *d, const char *status, const char *type, struct slice text)
{
	struct buf *out = &d->output.out;

	output_buffer_init(&d->output, &d->gateway->outputs,
	    (uv_stream_t *)d->tcp, &output_events);
	buf_printf(out,
	    "HTTP/1.1 %s\r\nContent-Type: %s\r\n"
	    "Content-Length: %zu\r\nConnection: close\r\n\r\n",
	    status, type, text.n);
	buf_add_slice(out, text);
	d->is_answered = true;
	output_buffer_flush(&d->output);
	uv_read_stop((uv_stream_t *)d->tcp);
	uv_read_start((uv_stream_t *)d->tcp, gateway_give_room, on_rest);
}

static void
tell_metrics(struct door *d)
{
	struct buf text = {0};

	metrics_print(&text, &d->gateway->metrics);
	answer_http1(d, "200 OK", METRICS_TYPE, buf_slice(&text));
	buf_fini_part(&text, &d->output.out);
}

static void
tell_where_to_go(struct door *d)
{
	const char *url = d->gateway->options->http_url;
	struct buf text = {0};

	if (url == NULL)
		buf_add_str(&text, "This port only accepts HTTP/2.\n");
	else
		buf_printf(&text,
		    "This port only accepts HTTP/2; HTTP/1.1 is served at %s\n",
		    url);
	answer_http1(
	    d, "421 Misdirected Request", "text/plain", buf_slice(&text));
	buf_fini_part(&text, &d->output.out);
}

static void
begin_session(struct door *d)
{
	uv_read_stop((uv_stream_t *)d->tcp);
	http2_session_begin(d->gateway, d->tcp, buf_slice(&d->said));
	free_door(d);
}

/* Nothing more is read until the web server has room. */
static void
hand_on(struct door *d)
{
	uv_read_stop((uv_stream_t *)d->tcp);
	d->is_waiting =
	    !http1_proxy_begin(d->gateway, d->tcp, buf_slice(&d->said));
	if (!d->is_waiting)
		free_door(d);
}

static void
on_read(uv_stream_t *tcp, ssize_t n, const uv_buf_t *b)
{
	struct door *d = tcp->data;
	enum begins is_http2, is_metrics;

	if (n > 0)
		buf_add(&d->said, b->base, (size_t)n);
	if (n < 0 || buf_failed(&d->said)) {
		door_close(d);
		return;
	}
	is_http2 = begins_with(buf_slice(&d->said), PREFACE);
	is_metrics = begins_with(buf_slice(&d->said), METRICS);
	if (is_http2 == MAY_BEGIN_SO || is_metrics == MAY_BEGIN_SO)
		return;
	if (is_http2 == BEGINS_SO)
		begin_session(d);
	else if (is_metrics == BEGINS_SO)
		tell_metrics(d);
	else if (d->gateway->options->http_socket != NULL)
		hand_on(d);
	else
		tell_where_to_go(d);
}

void
door_open(struct gateway *g, uv_tcp_t *tcp)
{
	struct door *d = xcalloc(1, sizeof(*d));

	d->gateway = g;
	d->tcp = tcp;
	d->since_ms = (int64_t)uv_now(&g->loop);
	tcp->data = d;
	TAILQ_INSERT_TAIL(&g->doors, d, link);
	g->metrics.connections++;
	uv_read_start((uv_stream_t *)tcp, gateway_give_room, on_read);
}

void
door_check(struct door *d, int64_t now)
{
	if (d->is_waiting) {
		hand_on(d);
		return;
	}
	if (now - d->since_ms < d->gateway->options->silence_ms)
		return;
	if (!d->is_answered)
		gateway_note_limit(d->gateway, LIMIT_SILENCE);
	door_close(d);
}
