#include "config.h"

#include <nettle/base64.h>
#include <stdlib.h>
#include <sys/param.h>

#include "gateway/http2/call.h"
#include "gateway/http2/errors.h"
#include "gateway/http2/session.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/be.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/net/fastcgi.h"
#include "protocol/mux.h"
#include "protocol/records.pb-c.h"

#define MAX_RETRIES 5 /* of a request that workers leave unread */

/*
 * Bytes of a request that are waited for, so that no thread of a worker waits
 * for a slow client.  One that has more is passed on as soon as that is known:
 * a worker will refuse it.
 */
#define COLLECTED ((size_t)32 << 20)

/* A connection that holds this part of --max-unread collects calls in turn. */
#define SHARE   8
#define TURN_MS 1000 /* without progress, then another call has its turn */

#define LINGER_MS 1000 /* for a proxy to pass on an early response */

/* An early end waits for a message, then for the client's write to return. */
#define FIRST_MESSAGE_MS 3000
#define WRITE_MS         20

#define VERSION_WORD "HTTP/1.0"

#define RECORD_HEADS   64    /* bytes that FastCGI adds to a short request */
#define SHORT_RESPONSE 32768 /* bytes; a worker would not have sent it back */

_Static_assert(WORKER_READS_AT_ONCE <= MUX_REQUEST_BYTES, "short ones fit");

/*
 * A call's one timer: for its client's deadline until it is answered, and then
 * for its early end.  It is closed later than its call is freed.
 */
struct call_timer {
	uv_timer_t handle;
	struct call *call;
	void (*expire)(struct call *);
};

static void
on_timer(uv_timer_t *handle)
{
	struct call_timer *t = handle->data;

	t->expire(t->call);
}

static void
on_timer_closed(uv_handle_t *handle)
{
	free(handle->data);
}

static void
stop_timer(struct call *c)
{
	if (c->timer != NULL)
		uv_close((uv_handle_t *)&c->timer->handle, on_timer_closed);
	c->timer = NULL;
}

/* Replaces what the timer was set to do. */
static void
start_timer(struct call *c, uint64_t ms, void (*expire)(struct call *))
{
	struct call_timer *t = xcalloc(1, sizeof(*t));

	stop_timer(c);
	t->call = c;
	t->expire = expire;
	t->handle.data = t;
	uv_timer_init(&c->session->gateway->loop, &t->handle);
	uv_timer_start(&t->handle, on_timer, ms, 0);
	c->timer = t;
}

static const struct upstream_events upstream_events;

/* Why the gateway ends a call. */
enum cause {
	NO_WORKER,
	NO_FILES,
	LOST_WORKER,
	BAD_RESPONSE,
	TOO_LATE,
	LARGE_HEAD,
	NO_PATH,
	NO_SPACE,
	SLOW_REQUEST,
	STALLED,
	STOPPING
};

/* What the client is sent, in ASCII without %. */
static const struct failure {
	int grpc_status, http_status;
	enum outcome outcome;
	const char *sentence;
} failures[] = {
    [NO_WORKER] = {14, 503, OUTCOME_FAILED, "No worker can be reached."},
    [NO_FILES] = {8, 503, OUTCOME_REFUSED, GATEWAY_NO_FILES},
    [LOST_WORKER] = {14, 502, OUTCOME_FAILED,
	"The worker exited before it completed the response."},
    [BAD_RESPONSE] = {13, 502, OUTCOME_FAILED,
	"The worker's response is malformed."},
    [TOO_LATE] = {4, 504, OUTCOME_FAILED,
	"The client's deadline was exceeded."},
    [LARGE_HEAD] = {8, 431, OUTCOME_REFUSED,
	"The request headers are too large."},
    [NO_PATH] = {12, 501, OUTCOME_REFUSED, "This method is not supported."},
    [NO_SPACE] = {8, 503, OUTCOME_REFUSED,
	"The gateway is buffering too much unread data."},
    [SLOW_REQUEST] = {4, 408, OUTCOME_REFUSED,
	"Timed out waiting for the rest of the request."},
    [STALLED] = {8, 503, OUTCOME_REFUSED,
	"The client has read nothing for too long, and others needed the "
	"memory (stall_seconds in rill.json)."},
    [STOPPING] = {14, 503, OUTCOME_REFUSED, "The gateway is stopping."},
};

/* Count bytes of the request that a worker has yet to read. */
static void
hold_bytes(struct call *c, size_t n)
{
	c->held += n;
	c->session->held += n;
	c->session->gateway->metrics.request_bytes += n;
}

static void
release_bytes(struct call *c, size_t n)
{
	c->held -= n;
	c->session->held -= n;
	c->session->gateway->metrics.request_bytes -= n;
}

static struct worker_pool *
workers_of(const struct call *c)
{
	struct gateway *g = c->session->gateway;

	return c->is_for_web ? &g->web_server : &g->workers;
}

struct call *
call_new(struct session *s, int32_t id)
{
	struct call *c = xcalloc(1, sizeof(*c));

	c->session = s;
	c->id = id;
	c->since_ms = (int64_t)uv_now(&s->gateway->loop);
	c->request = request_empty;
	c->upstream =
	    (struct upstream_request){.events = &upstream_events, .owner = c};
	c->outcome = OUTCOME_CANCELLED;
	LIST_INSERT_HEAD(&s->calls, c, link);
	s->gateway->metrics.calls++;
	return c;
}

void
call_free(struct call *c)
{
	struct metrics *metrics = &c->session->gateway->metrics;

	worker_pool_cancel(workers_of(c), &c->upstream);
	stop_timer(c);
	release_bytes(c, c->held);
	metrics->calls--;
	metrics->ended[c->outcome]++;
	LIST_REMOVE(c, link);
	if (c->session->favoured == c)
		c->session->favoured = NULL;
	if (c->is_due)
		TAILQ_REMOVE(&c->session->due, c, due);
	request_fini(&c->request);
	cgi_response_fini(&c->response);
	buf_fini(&c->body);
	response_discard(c);
	free(c);
}

static void
log_failure(struct call *c, const char *why)
{
	struct gateway *g = c->session->gateway;

	if (!log_burst_admit(&g->failures, clock_mono_ms()))
		return;
	log_about(c->request.id, c->request.trace.trace_id);
	log_warn("call", "%s", why);
	log_about(NULL, NULL);
}

static void
reset_stream(struct call *c, uint32_t code)
{
	http2_call_succeeded(c,
	    nghttp2_submit_rst_stream(
		c->session->h2, NGHTTP2_FLAG_NONE, c->id, code),
	    "resetting a stream");
}

/* It will not be retried. */
static void
forget_request(struct call *c)
{
	if (c->has_head)
		release_bytes(c, c->request.parameters.n);
	buf_fini(&c->request.parameters);
	buf_fini(&c->body);
}

/*
 * KurrentDB's multi-stream appends have details in every error, and its .NET
 * client throws NullReferenceException if they are missing.
 */
static void
add_status_details(struct buf *lines, int code, const char *message)
{
	Pb__ErrorStatus status = PB__ERROR_STATUS__INIT;
	uint8_t *packed;
	char *to;
	size_t n;

	status.code = code;
	status.message.data = (uint8_t *)(uintptr_t)message;
	status.message.len = strlen(message);
	packed = xmalloc(protobuf_c_message_get_packed_size(&status.base));
	n = protobuf_c_message_pack(&status.base, packed);
	buf_add_str(lines, "grpc-status-details-bin: ");
	if ((to = buf_room(lines, BASE64_ENCODE_RAW_LENGTH(n))) != NULL) {
		base64_encode_raw(to, n, packed);
		buf_end(lines, to + (n * 8 + 5) / 6); /* without padding */
	}
	buf_add_char(lines, '\n');
	free(packed);
}

/* A client's own deadline has no details, whichever side notices it first. */
static void
add_grpc_status(
    const struct call *c, struct buf *lines, const struct failure *f)
{
	buf_printf(lines, "grpc-status: %d\ngrpc-message: %s\n", f->grpc_status,
	    f->sentence);
	if (c->request.wants_details && f != &failures[TOO_LATE])
		add_status_details(lines, f->grpc_status, f->sentence);
}

/* As if a worker had answered so. */
static void
reply_with_failure(struct call *c, const struct failure *f)
{
	struct buf *head = &c->response.head;

	response_discard(c);
	cgi_response_fini(&c->response);
	c->response = (struct cgi_response){.part = CGI_BODY, .status = 200};
	if (c->request.is_grpc) {
		buf_add_str(head, "content-type: application/grpc\n");
		add_grpc_status(c, head, f);
		return;
	}
	c->response.status = f->http_status;
	buf_add_str(head, "content-type: text/plain\n");
	response_add(c, slice_str(f->sentence));
	response_add(c, slice_str("\n"));
}

/* gRPC clients read these codes as nearly the status that they would get. */
static uint32_t
reset_code_of(enum cause cause)
{
	if (cause == TOO_LATE)
		return NGHTTP2_CANCEL;
	return cause == STALLED ? NGHTTP2_ENHANCE_YOUR_CALM
				: NGHTTP2_INTERNAL_ERROR;
}

/* Send a response that is being held. */
static void
release_early_end(struct call *c)
{
	if (!c->early_end.is_held)
		return;
	c->early_end.is_held = false;
	response_schedule(c);
}

static bool
has_first_message(const struct early_end *e)
{
	return e->received >= CALL_MESSAGE_HEAD + (uint64_t)e->length;
}

/* For each piece of the body, also after the call has been answered. */
static void
track_first_message(struct call *c, struct slice s)
{
	struct early_end *e = &c->early_end;
	size_t i;

	if (has_first_message(e))
		return;
	/* The flag in front of the length is shifted out. */
	for (i = 0; i < s.n && e->received + i < CALL_MESSAGE_HEAD; i++)
		e->length = e->length << 8 | (unsigned char)s.p[i];
	e->received += s.n;
	if (e->is_held && has_first_message(e))
		start_timer(c, WRITE_MS, release_early_end);
	else if (e->is_held)
		response_open_window(c, s.n);
}

/* The call has just been answered: hold that response if it is too early. */
static void
hold_early_end(struct call *c)
{
	struct early_end *e = &c->early_end;

	/* Other calls are refused for what they have sent, if anything. */
	if (!c->request.is_grpc || c->is_whole || c->has_begun ||
	    (!c->request.is_duplex && e->received > 0))
		return;
	e->is_held = true;
	response_open_window(c, c->unconsumed - c->ahead);
	start_timer(c, has_first_message(e) ? WRITE_MS : FIRST_MESSAGE_MS,
	    release_early_end);
}

/* Respond with the failure, or abort a response that has begun. */
static void
end_call(struct call *c, enum cause cause)
{
	const struct failure *f = &failures[cause];

	if (c->has_response)
		return;
	log_failure(c, f->sentence);
	worker_pool_cancel(workers_of(c), &c->upstream);
	stop_timer(c);
	forget_request(c);
	c->outcome = f->outcome;
	c->has_response = true;
	if (c->request.is_grpc && response_drop_part(c) &&
	    (c->has_begun || c->out.received > 0)) {
		buf_reset(&c->response.trailers);
		add_grpc_status(c, &c->response.trailers, f);
	} else if (!c->has_begun) {
		reply_with_failure(c, f);
		if (cause != TOO_LATE && cause != SLOW_REQUEST)
			hold_early_end(c);
	} else {
		response_discard(c);
		c->is_reset = true;
		/* Only a closed connection gives UNAVAILABLE, not a reset. */
		if (cause != STOPPING || !c->request.is_grpc)
			reset_stream(c, reset_code_of(cause));
	}
	response_schedule(c);
}

static void
on_deadline(struct call *c)
{
	end_call(c, TOO_LATE);
}

/* Add the parameters that were not known earlier. */
static void
add_last_parameters(struct call *c)
{
	struct gateway *g = c->session->gateway;
	struct buf *b = &c->request.parameters;
	int64_t length = c->is_whole ? (int64_t)c->body.n : c->request.length;
	char text[BUF_INT_SIZE];
	size_t before = b->n;

	fastcgi_add_string(b, "HTTP_X_REQUEST_ID", c->request.id);
	if (length >= 0)
		fastcgi_add_pair(b, slice_str("CONTENT_LENGTH"),
		    slice(text, buf_print_int(text, length)));
	if (c->request.is_duplex)
		fastcgi_add_string(b, "RILL_TWO_WAY", "1");
	if (g->options->is_insecure && !c->request.may_be_foreign &&
	    !c->session->ends.is_proxied)
		fastcgi_add_string(b, "RILL_INSECURE", "1");
	hold_bytes(c, b->n - before);
}

/* Whether a request is longer than what is collected, or will be. */
static bool
is_long(struct call *c)
{
	const unsigned char *p = (const unsigned char *)c->body.p;

	while (c->request.is_grpc && c->message <= COLLECTED &&
	       c->message + CALL_MESSAGE_HEAD <= c->body.n)
		c->message += CALL_MESSAGE_HEAD + be_get32(p + c->message + 1);
	return c->message > COLLECTED || c->body.n > COLLECTED ||
	       c->request.length > (int64_t)COLLECTED;
}

/* Whether a worker reads it all at once, so that it can be retried. */
static bool
is_short(const struct call *c)
{
	size_t n = c->session->parameters.n + c->request.parameters.n +
		   c->body.n + RECORD_HEADS;

	return c->is_whole && n <= WORKER_READS_AT_ONCE;
}

/*
 * Only the worker can tell how long the response to a read is, and one that it
 * sends back was read in vain.  So a client's last read is taken as a hint.
 * Nothing on a mux can be paused, so it is avoided when memory is scarce.
 */
static bool
may_share(const struct call *c)
{
	const struct gateway *g = c->session->gateway;

	if (!c->request.is_grpc || c->is_for_web || !is_short(c))
		return false;
	return c->request.is_append ||
	       (c->request.is_read && !c->session->has_long_reads &&
		   g->metrics.response_bytes <= g->max_unread / 4);
}

/* Whether flow control blocks the client of a call that is collected. */
static bool
is_blocked(const struct call *c)
{
	return !c->is_forwarded && !c->has_response && c->unconsumed > c->ahead;
}

/* Let the client continue, unless it is another call's turn. */
static void
collect_more(struct call *c)
{
	struct session *s = c->session;

	if (!is_blocked(c))
		return;
	if (s->held > s->gateway->max_unread / SHARE) {
		if (s->favoured != NULL && s->favoured != c)
			return;
		s->favoured = c;
	}
	response_open_window(c, c->unconsumed - c->ahead);
	c->ahead = c->unconsumed;
	output_buffer_flush(&s->output);
}

static void
end_turn(struct session *s)
{
	struct call *c;

	s->favoured = NULL;
	for (c = LIST_FIRST(&s->calls); c != NULL; c = LIST_NEXT(c, link))
		collect_more(c);
}

/* Empty: the request has none. */
static struct slice
find_parameter(const struct call *c, const char *wanted)
{
	struct slice rest = buf_slice(&c->request.parameters), name, value;

	while (fastcgi_take_pair(&rest, &name, &value))
		if (slice_is(name, wanted))
			return value;
	return slice("", 0);
}

/* Whether it asks for a file of the web UI, which only the web server has. */
static bool
is_for_web_ui(const struct call *c)
{
	struct slice method, path;

	if (c->request.is_grpc || !c->is_whole ||
	    c->session->gateway->options->http_socket == NULL)
		return false;
	method = find_parameter(c, "REQUEST_METHOD");
	path = find_parameter(c, "REQUEST_URI");
	return (slice_is(method, "GET") || slice_is(method, "HEAD")) &&
	       slice_starts(path, "/web/") && slice_find(path, ' ') == path.n;
}

/*
 * With HTTP/1.0 the response has no chunks, and ends with its connection.  With
 * "Status:" in place of its first word, it reads like a worker's.  nghttp2 has
 * refused any value with a line break.
 */
static void
send_web_request(struct call *c)
{
	static const char *const headers[][2] = {{"HTTP_HOST", "Host"},
	    {"HTTP_ACCEPT_ENCODING", "Accept-Encoding"},
	    {"HTTP_IF_MODIFIED_SINCE", "If-Modified-Since"},
	    {"HTTP_IF_NONE_MATCH", "If-None-Match"}};
	const struct connection_ends *ends = &c->session->ends;
	struct buf *out = upstream_out(&c->upstream);
	struct slice value;
	size_t i;

	connection_add_proxy_header(out, ends);
	buf_add_slice(out, find_parameter(c, "REQUEST_METHOD"));
	buf_add_char(out, ' ');
	buf_add_slice(out, find_parameter(c, "REQUEST_URI"));
	buf_add_str(out, " " VERSION_WORD "\r\n");
	for (i = 0; i < ARRAY_SIZE(headers); i++)
		if ((value = find_parameter(c, headers[i][0])).n > 0)
			buf_printf(out, "%s: %.*s\r\n", headers[i][1],
			    (int)value.n, value.p);
	buf_add_str(out, "\r\n");
	cgi_response_read(&c->response, slice_str("Status:"), response_add, c);
	c->unwanted = strlen(VERSION_WORD);
}

static void
forward_request(struct call *c)
{
	if (c->is_forwarded || c->has_response ||
	    (!c->is_whole && !c->request.is_duplex && !is_long(c)))
		return;
	c->is_forwarded = true;
	c->is_for_web = is_for_web_ui(c);
	add_last_parameters(c);
	c->upstream.wants_new = !is_short(c);
	c->upstream.may_share = may_share(c);
	c->upstream.is_duplex = c->request.is_duplex;
	c->upstream.must_flush = c->holds_back = c->request.is_duplex;
	if (buf_failed(&c->request.parameters) || buf_failed(&c->body))
		end_call(c, NO_SPACE);
	else
		worker_pool_submit(workers_of(c), &c->upstream);
}

static void
send_metrics(struct call *c)
{
	struct buf text = {0};

	c->response = (struct cgi_response){.part = CGI_BODY, .status = 200};
	buf_add_str(&c->response.head, "content-type: " METRICS_TYPE "\n");
	metrics_print(&text, &c->session->gateway->metrics);
	if (buf_failed(&text) || !response_add(c, buf_slice(&text)))
		end_call(c, NO_SPACE);
	buf_fini(&text);
	c->has_response = true;
	response_schedule(c);
}

/* Whether so many bytes more may be here; else the call has been ended. */
static bool
has_space_for(struct call *c, size_t n)
{
	if (gateway_has_space(c->session->gateway, c->session->held, n))
		return true;
	end_call(c, NO_SPACE);
	return false;
}

void
call_on_head(struct call *c)
{
	struct gateway *g = c->session->gateway;

	if (c->has_response) { /* it was too slow */
		forget_request(c);
		return;
	}
	c->has_head = true;
	hold_bytes(c, c->request.parameters.n);
	if (c->request.id[0] == '\0')
		snprintf(c->request.id, sizeof(c->request.id), "%08x%08x",
		    g->first_id, ++g->last_id);
	if (c->request.is_too_large) {
		gateway_record_limit(g, LIMIT_HEAD);
		end_call(c, LARGE_HEAD);
	} else if (!c->request.has_path) {
		end_call(c, NO_PATH);
	} else if (c->request.is_for_gateway) {
		send_metrics(c);
	} else if (has_space_for(c, 0)) {
		if (c->request.timeout_ms >= 0)
			start_timer(
			    c, (uint64_t)c->request.timeout_ms, on_deadline);
		if (c->request.expects_continue && !c->is_whole)
			response_send_continue(c);
		forward_request(c);
	}
}

void
call_on_body(struct call *c, struct slice s)
{
	track_first_message(c, s);
	if (c->has_response || c->is_aborted || !has_space_for(c, s.n))
		return;
	hold_bytes(c, s.n);
	c->unconsumed += s.n;
	if (c->request.is_grpc && s.n > 0)
		c->since_ms = (int64_t)uv_now(&c->session->gateway->loop);
	if (c->upstream.channel == NULL || c->holds_back) {
		buf_add_slice(&c->body, s);
		forward_request(c);
		collect_more(c);
	} else {
		fastcgi_add_content(
		    upstream_out(&c->upstream), FASTCGI_STDIN, s);
	}
}

void
call_on_end(struct call *c)
{
	release_early_end(c);
	if (c->upstream.channel == NULL) {
		forward_request(c);
	} else if (!c->holds_back && !c->is_aborted) {
		fastcgi_add_end(upstream_out(&c->upstream), FASTCGI_STDIN);
		c->upstream.is_sent = true;
	}
}

static void
send_body(struct call *c)
{
	struct buf *out = upstream_out(&c->upstream);

	fastcgi_add_content(out, FASTCGI_STDIN, buf_slice(&c->body));
	if (c->is_whole)
		fastcgi_add_end(out, FASTCGI_STDIN);
	c->upstream.is_sent = c->is_whole;
	/* A short request may have to be retried. */
	if (!c->is_whole || c->body.n > WORKER_READS_AT_ONCE)
		buf_fini(&c->body);
}

static void
on_ready(void *owner)
{
	struct call *c = owner;
	struct buf *out = upstream_out(&c->upstream);

	if (c->is_for_web) {
		send_web_request(c);
		return;
	}
	fastcgi_add_begin(out);
	fastcgi_add_content(
	    out, FASTCGI_PARAMS, buf_slice(&c->session->parameters));
	fastcgi_add_content(
	    out, FASTCGI_PARAMS, buf_slice(&c->request.parameters));
	gateway_add_file_limit(c->session->gateway, &c->upstream);
	fastcgi_add_end(out, FASTCGI_PARAMS);
	if (!c->holds_back)
		send_body(c);
}

/* The client may send as much again as the worker has taken. */
static void
on_written(void *owner)
{
	struct call *c = owner;
	size_t n = c->unconsumed, ahead = c->ahead;

	if (n == 0 || c->holds_back)
		return;
	c->unconsumed = c->ahead = 0;
	release_bytes(c, n);
	if (c->session->favoured == c)
		end_turn(c->session);
	if (!c->is_whole) {
		response_open_window(c, n - ahead);
		output_buffer_flush(&c->session->output);
	}
}

static void
on_output(void *owner, struct slice rest)
{
	struct call *c = owner;
	size_t skip = MIN(rest.n, c->unwanted);
	const char *error;

	if (!c->holds_back)
		forget_request(c);
	c->unwanted -= skip;
	rest = slice_from(rest, skip);
	error = cgi_response_read(&c->response, rest, response_add, c);
	if (error != NULL) {
		log_failure(c, error);
		end_call(c, BAD_RESPONSE);
		return;
	}
	if (c->upstream.channel != NULL && !response_wants_more(c))
		upstream_pause(&c->upstream);
	if (c->holds_back && c->response.is_chunked) {
		c->holds_back = false;
		send_body(c);
	}
	response_schedule(c);
}

static void
on_ended(void *owner)
{
	struct call *c = owner;

	if (!cgi_response_may_end(&c->response)) {
		end_call(c, LOST_WORKER);
		return;
	}
	if (c->request.is_read)
		c->session->has_long_reads &= c->out.received > SHORT_RESPONSE;
	stop_timer(c);
	c->has_response = true;
	hold_early_end(c);
	response_schedule(c);
}

static void
on_failed(void *owner, enum worker_failure why)
{
	struct call *c = owner;

	switch (why) {
	case WORKER_UNREAD:
		if (++c->retries > MAX_RETRIES)
			end_call(c, LOST_WORKER);
		else
			worker_pool_submit(workers_of(c), &c->upstream);
		break;
	case WORKER_SENT_BACK:
		c->session->has_long_reads |= c->request.is_read;
		worker_pool_submit(workers_of(c), &c->upstream);
		break;
	case WORKER_ABSENT:
		end_call(c, NO_WORKER);
		break;
	case WORKER_NO_FILES:
		gateway_record_limit(c->session->gateway, LIMIT_FILES);
		end_call(c, NO_FILES);
		break;
	case WORKER_STALLED:
		gateway_record_limit(c->session->gateway, LIMIT_STALL);
		end_call(c, STALLED);
		break;
	case WORKER_LOST:
		if (c->response.part == CGI_DONE)
			on_ended(c);
		else
			end_call(c, LOST_WORKER);
		break;
	}
}

static const struct upstream_events upstream_events = {.ready = on_ready,
    .output = on_output,
    .written = on_written,
    .ended = on_ended,
    .failed = on_failed};

/*
 * A reset tells the client that nobody wants the rest of its request.  HAProxy
 * 2.6 then drops the trailers that it has not passed on, even a round trip
 * later, and its client gets CANCELLED instead of the error.  So proxies get
 * the reset late, except Apache, which holds the trailers back until it comes.
 */
void
call_sent(struct call *c)
{
	if (c->outcome == OUTCOME_CANCELLED)
		c->outcome = OUTCOME_ANSWERED;
	if (c->is_whole)
		return;
	c->since_ms = (int64_t)uv_now(&c->session->gateway->loop);
	c->lingers =
	    (c->request.may_be_foreign || c->session->ends.is_proxied) &&
	    !c->request.may_be_apache;
	if (!c->lingers)
		reset_stream(c, NGHTTP2_NO_ERROR);
}

void
call_check(struct call *c, int64_t now)
{
	struct gateway *g = c->session->gateway;

	if (c->lingers && now - c->since_ms >= LINGER_MS) {
		c->lingers = false;
		reset_stream(c, NGHTTP2_NO_ERROR);
		output_buffer_flush(&c->session->output);
	}
	if (c->session->favoured == c && now - c->since_ms >= TURN_MS)
		end_turn(c->session);
	if (is_blocked(c))
		c->since_ms = now;
	collect_more(c);
	if (c->is_whole || c->has_response || c->request.is_duplex ||
	    now - c->since_ms < g->options->request_ms)
		return;
	gateway_record_limit(g, LIMIT_REQUEST_TIME);
	end_call(c, SLOW_REQUEST);
}

void
call_drain(struct call *c)
{
	if (!c->request.is_consumer || c->upstream.channel == NULL ||
	    c->holds_back || c->is_whole)
		return;
	c->is_aborted = true;
	fastcgi_add_abort(upstream_out(&c->upstream));
}

void
call_stop(struct call *c)
{
	end_call(c, STOPPING);
	release_early_end(c);
}
