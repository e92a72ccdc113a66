#include "config.h"

#include <ctype.h>
#include <stdio.h>

#include "fcgi/http/caching.h"
#include "fcgi/http/errors.h"
#include "fcgi/http/response.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/header.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/alloc.h"

/* What scripts of other origins may send, and what they may read. */
static const char cors_allowed[] =
    "Access-Control-Allow-Headers: Content-Type, X-Requested-With, "
    "X-Forwarded-Host, X-Forwarded-Prefix, X-PINGOTHER, Authorization, "
    "ES-LongPoll, ES-ExpectedVersion, ES-EventId, ES-EventType, "
    "ES-RequiresMaster, ES-RequireMaster, ES-RequireLeader, "
    "ES-HardDelete, ES-ResolveLinkTos, ES-ResolveLinkTo, "
    "ES-MinimumPosition, Kurrent-LongPoll, Kurrent-ExpectedVersion, "
    "Kurrent-EventId, Kurrent-EventType, Kurrent-RequireLeader, "
    "Kurrent-HardDelete, Kurrent-ResolveLinkTos, Kurrent-MinimumPosition, "
    "If-None-Match, If-Match, If-Modified-Since, Cache-Control, Pragma, "
    "Last-Event-ID, X-Request-Id, traceparent, tracestate, baggage";
static const char cors_others[] =
    "\r\nAccess-Control-Allow-Origin: *\r\n"
    "Access-Control-Expose-Headers: Location, ES-Position, "
    "ES-CurrentVersion, Kurrent-Position, Kurrent-CurrentVersion, ES-Note, "
    "ETag, Link, Retry-After, X-Request-Id\r\n";

/* Sent when there is no memory to print a response. */
static const char out_of_memory[] =
    "Status: 503 Server Is Too Busy\r\n"
    "Access-Control-Allow-Origin: *\r\n"
    "Cache-Control: no-store\r\n"
    "Retry-After: 1\r\n"
    "Content-Type: text/plain; charset=utf-8\r\n\r\n"
    "Server Is Too Busy. The server is out of memory; a write may still have "
    "succeeded, and is safe to retry.\n";

void
http_begin(struct request *r)
{
	if (r->http == NULL)
		r->http = xmalloc(sizeof(*r->http));
	*r->http =
	    (struct http_state){.status = 200, .reason = "OK", .allow = ""};
}

bool
http_is_head(const struct request *r)
{
	return slice_is(request_header(r, HEADER_METHOD), "HEAD");
}

struct json_out
http_json_body(struct request *r)
{
	return (struct json_out){.buf = &r->reply.body,
	    .has_nulls = r->server->conf->kurrentdb_documents};
}

void
http_set_status(struct request *r, int status, const char *reason)
{
	r->http->status = status;
	r->http->reason = reason;
}

static bool
read_exactly(struct request *r, size_t n)
{
	if (request_body_read_part(r, n) == n)
		return true;
	if (buf_failed(&r->body))
		return fail_with(r, ERR_NO_MEMORY);
	if (request_body_is_cut(r))
		return fail_because(r, ERR_UNAVAILABLE,
		    "The web server did not deliver the whole body. Nothing "
		    "was written; it is safe to retry.");
	return fail_because(
	    r, ERR_INVALID, "The body is shorter than Content-Length says.");
}

bool
http_read_body(struct request *r, size_t max)
{
	struct slice text = request_header(r, HEADER_CONTENT_LENGTH);
	int64_t n = 0;

	if (text.n > 0 && !header_number(text, &n))
		return fail_because(r, ERR_INVALID,
		    "Content-Length must be a number of bytes.");
	if ((uint64_t)n > max)
		return fail_format(r, ERR_TOO_LARGE,
		    "The body can be at most %zu bytes.", max);
	if (n > 0)
		return read_exactly(r, (size_t)n);
	/*
	 * Apache's mod_proxy_fcgi passes a chunked body on without a length.
	 * That must not be taken for an empty one.
	 */
	return FCGX_GetChar(r->fcgx.in) == EOF ||
	       http_refuse(r, 411, "Length Required",
		   "The web server forwarded a body without a Content-Length.");
}

/*
 * Turn an error into a 200 whose text is a comment.  A browser's EventSource
 * reconnects after that, but never after a 5xx.
 */
static void
ask_to_reconnect(struct request *r)
{
	struct buf *body = &r->reply.body, line = *body;

	*body = (struct buf){.limit = line.limit};
	http_set_status(r, 200, "OK");
	r->http->content_type = "text/event-stream";
	buf_add_str(body, ": ");
	buf_add_slice(body, buf_slice(&line));
	buf_add_str(body, HTTP_RECONNECT);
	buf_fini_part(&line, body);
}

static void
finish_response(struct request *r)
{
	http_report(r);
	caching_settle(r);
	if (r->streaming.has_begun && r->http->status != 200) {
		ask_to_reconnect(r);
		streaming_send(r);
	}
}

static bool
is_attribute(struct slice name)
{
	size_t i = 0;

	while (i < name.n &&
	       (isalnum((unsigned char)name.p[i]) != 0 || name.p[i] == '-'))
		i++;
	return i == name.n && header_starts(name, "ce-");
}

/*
 * A CloudEvent can have any attribute as a header, so allow those that a
 * browser's preflight request asks about.
 */
static void
allow_attributes(struct buf *out, struct slice requested)
{
	struct slice name;

	while (requested.n > 0) {
		name = header_trim(slice_take(&requested, ','));
		if (is_attribute(name)) {
			buf_add_str(out, ", ");
			buf_add_slice(out, name);
		}
	}
}

static void
print_cors(const struct request *r, struct buf *out)
{
	buf_add_str(out, "Access-Control-Allow-Methods: ");
	buf_add_str(out, r->http->allow);
	buf_add_str(out, "\r\n");
	buf_add(out, cors_allowed, sizeof(cors_allowed) - 1);
	if (r->http->allow[0] != '\0' &&
	    slice_is(request_header(r, HEADER_METHOD), "OPTIONS"))
		allow_attributes(out, request_header(r, HEADER_ASKED_HEADERS));
	buf_add(out, cors_others, sizeof(cors_others) - 1);
}

static void
print_head(const struct request *r, struct buf *out, bool has_length)
{
	buf_add_str(out, "Status: ");
	buf_add_int(out, r->http->status);
	buf_add_char(out, ' ');
	buf_add_str(out, r->http->reason);
	buf_add_str(out, "\r\n");
	print_cors(r, out);
	buf_add_slice(out, buf_slice(&r->reply.headers));
	buf_add_slice(out, buf_slice(&r->reply.own_headers));
	if (reply_find(&r->reply, "Cache-Control").p == NULL)
		buf_add_str(out, "Cache-Control: no-store\r\n");
	if (r->http->content_type != NULL) {
		buf_add_str(out, "Content-Type: ");
		buf_add_str(out, r->http->content_type);
		buf_add_str(out, "\r\n");
	}
	if (has_length) {
		buf_add_str(out, "Content-Length: ");
		buf_add_int(out, (int64_t)r->reply.body.n);
		buf_add_str(out, "\r\n");
	}
	buf_add_str(out, "\r\n");
}

static bool
is_stream_read(const struct request *r)
{
	return r->uri.nsegments > 0 &&
	       slice_is(r->uri.segments[0], "streams") &&
	       slice_is(request_header(r, HEADER_METHOD), "GET");
}

static struct answer
print_response(struct request *r)
{
	struct answer a = {.body = slice("", 0), .tail = slice("", 0)};
	bool has_body;

	if (r->http->status >= 500 &&
	    media_is_for_live(request_header(r, HEADER_ACCEPT)))
		ask_to_reconnect(r);
	has_body = r->http->status != 204 && r->http->status != 304;
	print_head(r, &r->out, has_body && !r->reply.is_streamed);
	a.head = buf_slice(&r->out);
	if (buf_failed(&r->out) || reply_is_cut(&r->reply)) {
		r->http->status = 503;
		a.head = slice_str(out_of_memory);
	} else if (has_body && !http_is_head(r)) {
		a.body = buf_slice(&r->reply.body);
	}
	meter_note(r, (enum tally_class)(r->http->status / 100 - 2),
	    is_stream_read(r));
	return a;
}

static bool
may_wait(const struct request *r)
{
	return request_has(r, HEADER_ES_LONG_POLL) ||
	       request_has(r, HEADER_ES_MINIMUM_POSITION) ||
	       strcmp(r->route, "/connectors/*/wait/*") == 0 ||
	       media_may_wait(request_header(r, HEADER_ACCEPT));
}

const struct protocol http_protocol = {
    .finish = finish_response, .print = print_response, .may_wait = may_wait};

int
http_final_status(const struct request *r)
{
	return r->protocol->is_rpc && r->failure.err != ERR_OK
		   ? http_status_of(r->failure.err)
		   : r->http->status;
}
