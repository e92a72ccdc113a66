#include "config.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/reply.h"

#define RETRY_AFTER_S "1"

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

/* Sent when there is no memory to print an answer. */
static const char without_memory[] =
    "Status: 503 Server Is Too Busy\r\n"
    "Access-Control-Allow-Origin: *\r\n"
    "Cache-Control: no-store\r\n"
    "Retry-After: " RETRY_AFTER_S "\r\n"
    "Content-Type: text/plain; charset=utf-8\r\n\r\n"
    "Server Is Too Busy. The server is out of memory; a write may still have "
    "succeeded, and is safe to retry.\n";

static const struct error_reply {
	enum err err;
	int status;
	const char *reason;
	const char *why;
} error_replies[] = {
    {ERR_NO_STREAM, 404, "Not Found", "There is no such stream."},
    {ERR_NO_EVENT, 404, "Not Found", "There is no such event."},
    {ERR_DELETED, 410, "Deleted", "The stream was permanently deleted."},
    {ERR_WRONG_VERSION, 400, "Wrong expected EventNumber", NULL},
    {ERR_DENIED, 401, "Unauthorized",
	"Your account does not have permission to do this."},
    {ERR_INVALID, 400, "Bad Request", NULL},
    {ERR_TOO_LARGE, 413, "Request Entity Too Large", NULL},
    {ERR_TOO_COMPLEX, 400, "Bad Request",
	"The filter's regular expression takes too long to match: write a "
	"simpler one."},
    {ERR_BUSY, 503, "Server Is Too Busy", "Try again in a moment."},
    {ERR_BEHIND, 503, "Server Is Not Ready", "The indexes are being built."},
    {ERR_UNAVAILABLE, 503, "Server Is Not Ready",
	"The store is being opened or recovered. If this was a write, it may "
	"or may not have succeeded; it is safe to retry with the same event "
	"ids."},
    {ERR_NOT_MASTER, 503, "Server Is Not Ready",
	"This node is not the master, and only the master can handle this "
	"request. Nothing was written; it is safe to retry."},
    {ERR_NO_MASTER, 503, "Server Is Not Ready",
	"The cluster has no master at the moment. Nothing was written; it is "
	"safe to retry."},
    {ERR_NOT_ACKED, 503, "Server Is Not Ready",
	"The append was written on one node, but a quorum of nodes did not "
	"confirm it in time, so it may be kept or lost. It is safe to retry "
	"with the same event ids."},
    {ERR_DISK_FULL, 503, "Server Is Not Ready",
	"The server's disk is full, or a file has reached the size limit of "
	"ulimit -f; nothing was written."},
    {ERR_NO_MEMORY, 503, "Server Is Too Busy",
	"The server does not have enough memory for a request of this size."},
};

void
reply_reset(struct reply *r)
{
	buf_reset(&r->headers);
	buf_reset(&r->own_headers);
	buf_reset(&r->allowed);
	buf_reset(&r->trailers);
	buf_reset(&r->body);
	r->body.limit = REPLY_MAX_BODY;
	r->status = 200;
	r->reason = "OK";
	r->allow = "";
	r->content_type = NULL;
	r->without_body = false;
	r->goes_on = false;
	r->is_grpc = false;
	r->grpc_status = 0;
	r->exception = NULL;
	r->is_anybodys = false;
	r->to_web_ui = false;
	r->tells_charset = false;
}

void
reply_fini(struct reply *r)
{
	buf_fini(&r->headers);
	buf_fini(&r->own_headers);
	buf_fini(&r->allowed);
	buf_fini(&r->trailers);
	buf_fini(&r->body);
}

static void
add_header(struct buf *to, const char *name, const char *fmt, va_list ap)
{
	char value[1024];

	vsnprintf(value, sizeof(value), fmt, ap);
	assert(strpbrk(value, "\r\n") == NULL);
	buf_add_str(to, name);
	buf_add_str(to, ": ");
	buf_add_str(to, value);
	buf_add_str(to, "\r\n");
}

void
reply_header(struct reply *r, const char *name, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_header(&r->headers, name, fmt, ap);
	va_end(ap);
}

void
reply_own_header(struct reply *r, const char *name, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_header(&r->own_headers, name, fmt, ap);
	va_end(ap);
}

struct slice
reply_find(const struct reply *r, const char *name)
{
	struct slice rest = buf_slice(&r->headers);
	size_t n = strlen(name);
	const char *end;

	while (rest.n > 0 && (end = memchr(rest.p, '\r', rest.n)) != NULL) {
		if (slice_starts(rest, name) && rest.p[n] == ':')
			return slice(
			    rest.p + n + 2, (size_t)(end - rest.p) - n - 2);
		rest = slice_from(rest, (size_t)(end - rest.p) + 2);
	}
	return slice(NULL, 0);
}

void
reply_status(struct reply *r, int status, const char *reason)
{
	r->status = status;
	r->reason = reason;
}

void
reply_challenge(struct reply *r)
{
	reply_header(r, "WWW-Authenticate", "%s realm=\"ES\"%s",
	    r->to_web_ui ? "X-Basic" : "Basic",
	    r->tells_charset ? ", charset=\"UTF-8\"" : "");
}

void
reply_come_back(struct reply *r)
{
	struct buf said = r->body;

	r->body = (struct buf){.limit = said.limit};
	reply_status(r, 200, "OK");
	r->content_type = "text/event-stream";
	buf_add_str(&r->body, ": ");
	buf_add_slice(&r->body, buf_slice(&said)); /* a line, with its end */
	buf_add_str(&r->body, REPLY_COME_BACK);
	buf_fini_part(&said, &r->body);
}

void
reply_refuse(struct reply *r, int status, const char *reason)
{
	reply_refuse_why(r, status, reason, NULL);
}

bool
reply_refuse_why(
    struct reply *r, int status, const char *reason, const char *why)
{
	reply_status(r, status, reason);
	r->content_type = "text/plain; charset=utf-8";
	buf_reset(&r->body);
	buf_add_str(&r->body, reason);
	if (why != NULL) {
		if (r->body.n > 0 && r->body.p[r->body.n - 1] != '.')
			buf_add_char(&r->body, '.');
		buf_add_char(&r->body, ' ');
		buf_add_str(&r->body, why);
	}
	buf_add_char(&r->body, '\n');
	if (status == 401)
		reply_challenge(r);
	if (status == 503)
		reply_header(r, "Retry-After", RETRY_AFTER_S);
	return false;
}

static const struct error_reply *
find_error_reply(enum err e)
{
	static const struct error_reply other = {ERR_IO, 500,
	    "Internal Server Error", "See the server's log for details."};
	const size_t n = sizeof(error_replies) / sizeof(error_replies[0]);
	size_t i;

	assert(e != ERR_OK);
	for (i = 0; i < n && error_replies[i].err != e; i++)
		continue;
	return i < n ? &error_replies[i] : &other;
}

void
reply_error(struct reply *r, enum err e)
{
	const struct error_reply *found = find_error_reply(e);

	reply_refuse_why(r, found->status, found->reason, found->why);
	if (r->is_grpc)
		grpc_note_error(r, e);
}

const char *
reply_failure(enum err e)
{
	const struct error_reply *found = find_error_reply(e);

	if (found->status == 500)
		return err_text(e);
	return found->status == 503 ? found->why : NULL;
}

static bool
has_body(const struct reply *r)
{
	return r->status != 204 && r->status != 304 && r->status >= 200;
}

/* Replace an answer that was cut short: it must not look whole. */
void
reply_settle(struct reply *r)
{
	if (!buf_failed(&r->body) && !buf_failed(&r->headers) &&
	    !buf_failed(&r->own_headers))
		return;
	buf_reset(&r->headers);
	buf_reset(&r->own_headers);
	if (buf_error(&r->body) == ERR_TOO_LARGE)
		reply_refuse_why(r, 413, "Request Entity Too Large",
		    "The response would be larger than 256 MiB: request fewer "
		    "events at once.");
	else
		reply_error(r, ERR_NO_MEMORY);
}

static void
print_head(const struct reply *r, struct buf *out)
{
	buf_add_str(out, "Status: ");
	buf_add_int(out, r->status);
	buf_add_char(out, ' ');
	buf_add_str(out, r->reason);
	buf_add_str(out, "\r\nAccess-Control-Allow-Methods: ");
	buf_add_str(out, r->allow);
	buf_add_str(out, "\r\n");
	buf_add(out, cors_allowed, sizeof(cors_allowed) - 1);
	buf_add_slice(out, buf_slice(&r->allowed));
	buf_add(out, cors_others, sizeof(cors_others) - 1);
	buf_add_slice(out, buf_slice(&r->headers));
	buf_add_slice(out, buf_slice(&r->own_headers));
	if (reply_find(r, "Cache-Control").p == NULL)
		buf_add_str(out, "Cache-Control: no-store\r\n");
	if (r->content_type != NULL) {
		buf_add_str(out, "Content-Type: ");
		buf_add_str(out, r->content_type);
		buf_add_str(out, "\r\n");
	}
	if (has_body(r) && !r->goes_on) {
		buf_add_str(out, "Content-Length: ");
		buf_add_int(out, (int64_t)r->body.n);
		buf_add_str(out, "\r\n");
	}
	buf_add_str(out, "\r\n");
}

static struct answer
print_http(const struct reply *r, struct buf *out)
{
	struct slice none = slice("", 0);

	print_head(r, out);
	return (struct answer){buf_slice(out),
	    has_body(r) && !r->without_body ? buf_slice(&r->body) : none, none};
}

struct answer
reply_print(struct reply *r, struct buf *out)
{
	struct slice none = slice("", 0);
	struct answer answer;

	reply_settle(r);
	answer = (r->is_grpc ? grpc_print : print_http)(r, out);
	/* There may have been no memory even for what a refusal says. */
	buf_fail_with(out, &r->headers);
	buf_fail_with(out, &r->own_headers);
	buf_fail_with(out, &r->allowed);
	buf_fail_with(out, &r->trailers);
	buf_fail_with(out, &r->body);
	if (buf_failed(out)) {
		r->status = 503;
		return (struct answer){slice_str(without_memory), none, none};
	}
	return answer;
}
