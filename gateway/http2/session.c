#include "config.h"

#include <stdlib.h>

#include "gateway/http2/call.h"
#include "gateway/http2/errors.h"
#include "gateway/http2/session.h"
#include "gateway/transport.h"
#include "lib/alloc.h"
#include "lib/array_size.h"

#define CONNECTION_WINDOW 1048576
/*
 * Frames that may wait while a client sends more than it reads.  Beyond that
 * nothing is read; then what one more read may bring still fits: 3,855 PINGs.
 */
#define MAX_WAITING 4096
#define MAX_ACKS    8192

/*
 * Calls a second that a client may cancel before their response begins.  Those
 * cost it nothing, so it is then not read for the rest of the second.  Later
 * ones are free: a reader that has found what it looked for cancels each time.
 */
#define MAX_EARLY_RESETS 1000

/*
 * How long a connection stays open after a call that the client had not ended.
 * .NET winds such a request up in the background.  If the connection closes
 * first, it discards the trailers that it has, and reports INTERNAL.
 */
#define LINGER_MS 500

/* The age up to which a stopping gateway awaits a connection's first call. */
#define FIRST_CALL_MS 3000

static struct call *
call_of(nghttp2_session *h2, int32_t id)
{
	return nghttp2_session_get_stream_user_data(h2, id);
}

static int
on_begin_headers(nghttp2_session *h2, const nghttp2_frame *frame, void *data)
{
	int32_t id = frame->hd.stream_id;
	struct call *c;
	int result;

	if (frame->hd.type != NGHTTP2_HEADERS ||
	    frame->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	c = call_new(data, id);
	result = nghttp2_session_set_stream_user_data(h2, id, c);
	if (!http2_succeeded(data, id, result, "opening a stream"))
		call_free(c);
	return 0;
}

static int
on_header(nghttp2_session *h2, const nghttp2_frame *frame, const uint8_t *name,
    size_t nname, const uint8_t *value, size_t nvalue, uint8_t flags,
    void *data)
{
	struct call *c = call_of(h2, frame->hd.stream_id);

	(void)flags;
	(void)data;
	if (c != NULL && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
		request_add(
		    &c->request, slice(name, nname), slice(value, nvalue));
	return 0;
}

static int
on_frame(nghttp2_session *h2, const nghttp2_frame *frame, void *data)
{
	struct call *c = call_of(h2, frame->hd.stream_id);
	bool is_headers = frame->hd.type == NGHTTP2_HEADERS;

	(void)data;
	if (c != NULL && frame->hd.type == NGHTTP2_RST_STREAM && !c->has_begun)
		c->session->early_resets++;
	if (c == NULL || (!is_headers && frame->hd.type != NGHTTP2_DATA))
		return 0;
	if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
		c->is_whole = true;
	if (is_headers && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
		call_on_head(c);
	else if (c->is_whole)
		call_on_end(c);
	return 0;
}

static int
on_data(nghttp2_session *h2, uint8_t flags, int32_t id, const uint8_t *p,
    size_t n, void *data)
{
	struct call *c = call_of(h2, id);

	(void)flags;
	/* One call that waits must not make the others wait. */
	if (!http2_succeeded(data, 0, nghttp2_session_consume_connection(h2, n),
		"updating the connection's window"))
		return NGHTTP2_ERR_CALLBACK_FAILURE;
	if (c != NULL)
		call_on_body(c, slice(p, n));
	return 0;
}

static int
on_sent(nghttp2_session *h2, const nghttp2_frame *frame, void *data)
{
	struct call *c = call_of(h2, frame->hd.stream_id);

	(void)data;
	if (c != NULL && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
	    (frame->hd.type == NGHTTP2_HEADERS ||
		frame->hd.type == NGHTTP2_DATA))
		call_sent(c);
	return 0;
}

static int
on_stream_closed(nghttp2_session *h2, int32_t id, uint32_t error, void *data)
{
	struct call *c = call_of(h2, id);
	struct session *s = data;

	(void)error;
	if (c != NULL && c->has_response && !c->is_whole)
		s->lingers_until_ms = (int64_t)uv_now(s->tcp->loop) + LINGER_MS;
	if (c != NULL)
		call_free(c);
	return 0;
}

/*
 * NULL if the library has no such limit.  It came with 1.57, and distributions
 * add it to older versions, even after Rill was built.  MAX_EARLY_RESETS holds
 * either way.
 */
void nghttp2_option_set_stream_reset_rate_limit(
    nghttp2_option *, uint64_t burst, uint64_t rate) __attribute__((weak));

static void
configure(nghttp2_session_callbacks *callbacks, nghttp2_option *option)
{
	nghttp2_session_callbacks_set_on_begin_headers_callback(
	    callbacks, on_begin_headers);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_frame_recv_callback(
	    callbacks, on_frame);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
	    callbacks, on_data);
	nghttp2_session_callbacks_set_on_frame_send_callback(
	    callbacks, on_sent);
	nghttp2_session_callbacks_set_on_stream_close_callback(
	    callbacks, on_stream_closed);
	nghttp2_option_set_no_auto_window_update(option, 1);
	/*
	 * Else frames sent before the client knew that their call had ended
	 * would end the whole connection.
	 */
	nghttp2_option_set_no_closed_streams(option, 1);
	nghttp2_option_set_max_outbound_ack(option, MAX_ACKS);
	/* Its own limit would end the connection, with all other calls. */
	if (nghttp2_option_set_stream_reset_rate_limit != NULL)
		nghttp2_option_set_stream_reset_rate_limit(
		    option, UINT32_MAX, UINT32_MAX);
}

/* Returns 0, or an error of nghttp2. */
static int
make_h2(struct session *s)
{
	nghttp2_session_callbacks *callbacks = NULL;
	nghttp2_option *option = NULL;
	int result = nghttp2_session_callbacks_new(&callbacks);

	if (result == 0 && (result = nghttp2_option_new(&option)) == 0) {
		configure(callbacks, option);
		result =
		    nghttp2_session_server_new2(&s->h2, callbacks, s, option);
	}
	nghttp2_option_del(option);
	nghttp2_session_callbacks_del(callbacks);
	return result;
}

/* Returns 0, or an error of nghttp2. */
static int
send_settings(struct session *s)
{
	const nghttp2_settings_entry settings[] = {
	    {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
		s->gateway->options->max_calls},
	    {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, CALL_WINDOW},
	    {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, REQUEST_HEAD_MAX},
	};
	int result = nghttp2_submit_settings(
	    s->h2, NGHTTP2_FLAG_NONE, settings, ARRAY_SIZE(settings));

	if (result != 0)
		return result;
	return nghttp2_session_set_local_window_size(
	    s->h2, NGHTTP2_FLAG_NONE, 0, CONNECTION_WINDOW);
}

static void
on_closed(uv_handle_t *tcp)
{
	struct session *s = tcp->data;

	output_buffer_fini(&s->output);
	nghttp2_session_del(s->h2);
	buf_fini(&s->parameters);
	free(s);
	transport_free(tcp);
}

static void
close_session(void *owner)
{
	struct session *s = owner;
	struct call *c;

	if (uv_is_closing((uv_handle_t *)s->tcp))
		return;
	/* nghttp2 keeps pointers to the calls, but calls back no more. */
	while ((c = LIST_FIRST(&s->calls)) != NULL)
		call_free(c);
	TAILQ_REMOVE(&s->gateway->connections, &s->connection, link);
	s->gateway->metrics.connections--;
	uv_close((uv_handle_t *)s->tcp, on_closed);
}

static void
handle_bytes(struct session *s, struct slice bytes)
{
	if (!s->has_failed &&
	    (bytes.n == 0 || http2_succeeded(s, 0,
				 nghttp2_session_mem_recv(
				     s->h2, (const uint8_t *)bytes.p, bytes.n),
				 "receiving")))
		output_buffer_flush(&s->output);
	else
		close_session(s);
}

static bool
may_read(const struct session *s)
{
	return nghttp2_session_get_outbound_queue_size(s->h2) < MAX_WAITING &&
	       s->early_resets < MAX_EARLY_RESETS;
}

static void
on_read(uv_stream_t *tcp, ssize_t n, const uv_buf_t *b)
{
	struct session *s = tcp->data;

	if (n < 0) {
		transport_notify_close(tcp);
		close_session(s);
	} else if (n > 0) {
		keep_alive_reset(&s->keep_alive, (int64_t)uv_now(tcp->loop));
		handle_bytes(s, slice(b->base, (size_t)n));
		if (!may_read(s))
			uv_read_stop(tcp);
	}
}

/*
 * All is sent.  The client closes the connection; to do so first would lose
 * what it has not read yet, if it has sent something meanwhile.
 */
static void
end_session(struct session *s)
{
	s->has_ended = true;
	if (transport_shutdown(
		&s->end, (uv_stream_t *)s->tcp, transport_ignore_shutdown) != 0)
		close_session(s);
}

static void
fill_output(void *owner)
{
	struct session *s = owner;
	struct output_buffer *o = &s->output;
	const uint8_t *p;
	struct call *c;
	ssize_t n = 0;

	if (s->has_ended)
		return;
	while (!s->has_failed && (c = TAILQ_FIRST(&s->due)) != NULL) {
		TAILQ_REMOVE(&s->due, c, due);
		c->is_due = false;
		response_send(c);
	}
	while (!s->has_failed && o->out.n < OUTPUT_BUFFER_FULL &&
	       (n = nghttp2_session_mem_send(s->h2, &p)) > 0)
		buf_add(&o->out, p, (size_t)n);
	if (!http2_succeeded(s, 0, n, "sending")) {
		close_session(s);
		return;
	}
	if (may_read(s))
		transport_read_start(o->to, on_read);
	if (o->out.n == 0 && !nghttp2_session_want_read(s->h2) &&
	    !nghttp2_session_want_write(s->h2) &&
	    (int64_t)uv_now(s->tcp->loop) >= s->lingers_until_ms)
		end_session(s);
}

static const struct output_events output_events = {
    .fill = fill_output, .broken = close_session};

/* A slow reader cannot answer a PING before it has read what precedes it. */
static void
send_ping(struct session *s, int64_t now)
{
	enum keep_alive_action action;

	if (output_buffer_is_draining(&s->output))
		s->keep_alive.alive_ms = now;
	action =
	    keep_alive_check(&s->keep_alive, &s->gateway->options->ping, now);
	if (s->has_failed) {
		close_session(s);
	} else if (action == KEEP_ALIVE_CLOSE) {
		gateway_record_limit(s->gateway, LIMIT_SILENCE);
		close_session(s);
	} else if (action == KEEP_ALIVE_PING) {
		http2_succeeded(s, 0,
		    nghttp2_submit_ping(s->h2, NGHTTP2_FLAG_NONE, NULL),
		    "sending PING");
		output_buffer_flush(&s->output);
	}
}

static void
drain_calls(struct session *s)
{
	int32_t last = nghttp2_session_get_last_proc_stream_id(s->h2);
	struct call *c;

	s->is_draining = true;
	http2_succeeded(s, 0,
	    nghttp2_submit_goaway(
		s->h2, NGHTTP2_FLAG_NONE, last, NGHTTP2_NO_ERROR, NULL, 0),
	    "sending GOAWAY");
	for (c = LIST_FIRST(&s->calls); c != NULL; c = LIST_NEXT(c, link))
		call_drain(c);
	output_buffer_flush(&s->output);
}

/*
 * A client that has just connected is about to call, and curl does not try
 * again if GOAWAY refuses its first request.  So that one is awaited, but not
 * from a gRPC channel that was opened long ago and has been idle since.
 */
static void
drain_after_first_call(struct session *s)
{
	int64_t age_ms = (int64_t)uv_now(s->tcp->loop) - s->began_ms;
	bool has_called = nghttp2_session_get_last_proc_stream_id(s->h2) > 0;

	if (!s->is_draining && (has_called || age_ms >= FIRST_CALL_MS))
		drain_calls(s);
}

static void
on_check(void *owner, int64_t now)
{
	struct session *s = owner;
	struct call *c;

	for (c = LIST_FIRST(&s->calls); c != NULL; c = LIST_NEXT(c, link))
		call_check(c, now);
	if (s->early_resets >= MAX_EARLY_RESETS)
		output_buffer_flush(&s->output); /* which reads on */
	s->early_resets = 0;
	if (uv_is_active((uv_handle_t *)&s->gateway->stop))
		drain_after_first_call(s);
	if (s->lingers_until_ms != 0 && now >= s->lingers_until_ms) {
		s->lingers_until_ms = 0;
		output_buffer_flush(&s->output); /* which may end it */
	}
	send_ping(s, now);
}

/*
 * Shutdown has three steps: GOAWAY keeps new calls away, calls that outlast the
 * grace period get an error, and a second later the connection is closed.
 */
static void
on_stop(void *owner, int64_t elapsed_ms)
{
	struct session *s = owner;
	struct call *c;

	if (elapsed_ms == 0) {
		drain_after_first_call(s);
	} else if (!s->has_ended_calls) {
		if (!s->is_draining)
			drain_calls(s);
		s->has_ended_calls = true;
		for (c = LIST_FIRST(&s->calls); c != NULL;
		     c = LIST_NEXT(c, link))
			call_stop(c);
	} else {
		close_session(s);
	}
}

static const struct connection_ops ops = {1000, on_check, on_stop, NULL};

void
http2_session_begin(struct gateway *g, uv_tcp_t *tcp,
    const struct connection_ends *ends, struct slice first)
{
	struct session *s = xcalloc(1, sizeof(*s));

	s->gateway = g;
	s->tcp = tcp;
	s->ends = *ends;
	s->began_ms = (int64_t)uv_now(&g->loop);
	keep_alive_reset(&s->keep_alive, s->began_ms);
	tcp->data = s;
	LIST_INIT(&s->calls);
	TAILQ_INIT(&s->due);
	s->connection = (struct connection){.ops = &ops, .owner = s};
	TAILQ_INSERT_TAIL(&g->connections, &s->connection, link);
	g->metrics.connections++;
	output_buffer_init(
	    &s->output, &g->outputs, (uv_stream_t *)tcp, &output_events);
	connection_add_parameters(&s->parameters, ends);
	if (http2_succeeded(s, 0, make_h2(s), "creating a session"))
		http2_succeeded(s, 0, send_settings(s), "sending SETTINGS");
	transport_read_start((uv_stream_t *)tcp, on_read);
	handle_bytes(s, first);
}
