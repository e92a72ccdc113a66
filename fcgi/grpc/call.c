#include "config.h"

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/header.h"
#include "fcgi/server/intake.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/be.h"
#include "store/base/conf.h"
#include "store/events/message.h"

/* In front of each message: whether it is compressed, and its length. */
#define PREFIX 5

/* A duplex call reads this far beyond a complete message. */
#define READ_AHEAD ((size_t)256 << 10)

#define HEAD "Status: 200 OK\r\nContent-Type: application/grpc\r\n"

#define WITHOUT_MEMORY                                                \
	HEAD "grpc-status: 14\r\ngrpc-message: The server is out of " \
	     "memory.\r\n\r\n"

#define COMPRESSED "Compressed messages are not supported."
#define TRUNCATED  "The last message is shorter than its declared length."

bool
grpc_is_call(const struct request *r)
{
	return header_starts(
	    header_trim(request_header(r, HEADER_CONTENT_TYPE)),
	    "application/grpc");
}

/*
 * nginx takes the death of a worker for the end of the reply, so a reader would
 * miss events without knowing.  Apache passes chunks on as if they were
 * messages.
 */
bool
grpc_check_front(struct request *r)
{
	struct slice server = request_header(r, HEADER_SERVER_SOFTWARE);

	if (slice_starts(server, "nginx"))
		return fail_because(r, ERR_NO_ROUTE,
		    "gRPC does not work through nginx's fastcgi_pass: use "
		    "grpc_pass to send it to rill-gateway.");
	return !slice_starts(server, "Apache") ||
	       fail_because(r, ERR_NO_ROUTE,
		   "gRPC does not work through Apache: connect to rill-gateway "
		   "directly, or through HAProxy or nginx.");
}

static bool
fail_incomplete(struct request *r)
{
	if (buf_failed(&r->body))
		return fail_with(r, ERR_NO_MEMORY);
	if (intake_is_cut(r))
		return fail_because(r, ERR_UNAVAILABLE,
		    "The server in front of Rill did not deliver the whole "
		    "call. Nothing was written; it is safe to retry.");
	return fail_because(r, ERR_INVALID, TRUNCATED);
}

/*
 * The prefix has been read.  too_large is the error for a call beyond max
 * bytes.
 */
static bool
read_message(struct request *r, size_t *used, size_t max, enum err too_large)
{
	size_t length = be_get32((const unsigned char *)r->body.p + 1),
	       left = max - *used;

	if (r->body.p[0] != 0)
		return fail_titled(r, ERR_UNSUPPORTED, NULL, COMPRESSED);
	if (left < PREFIX || length > left - PREFIX) {
		r->failure.size = *used + length;
		r->failure.limit = max;
		return fail_format(r, too_large,
		    "A message of %zu bytes is too long: only %zu bytes remain "
		    "of this call's limit.",
		    length, left);
	}
	*used += PREFIX + length;
	buf_reset(&r->body);
	return length == 0 || intake_read_part(r, length) == length ||
	       fail_incomplete(r);
}

static enum received
read_next(struct request *r, size_t *used, size_t max, enum err too_large)
{
	size_t got;
	bool is_read;

	buf_reset(&r->body);
	got = intake_read_part(r, PREFIX);
	if (got == 0 && !buf_failed(&r->body) && !intake_is_cut(r)) {
		r->is_whole = true;
		return RECEIVED_END;
	}
	is_read = got < PREFIX ? fail_incomplete(r)
			       : read_message(r, used, max, too_large);
	return is_read ? RECEIVED_MESSAGE : RECEIVED_FAILURE;
}

enum received
call_read_append(struct request *r, size_t *used)
{
	return read_next(
	    r, used, r->server->conf->max_body_bytes, ERR_APPEND_TOO_LARGE);
}

bool
call_read_only(struct request *r, size_t max)
{
	size_t used = 0;
	enum received got = read_next(r, &used, max, ERR_TOO_LARGE);

	if (got != RECEIVED_MESSAGE)
		return got == RECEIVED_END &&
		       fail_because(r, ERR_INVALID, "The call has no message.");
	if (intake_read_part(r, 1) > 0)
		return fail_because(
		    r, ERR_INVALID, "The call has more than one message.");
	r->is_whole = !intake_is_cut(r);
	return r->is_whole || fail_incomplete(r);
}

void *
call_message(
    struct request *r, const ProtobufCMessageDescriptor *kind, size_t max)
{
	void *m;

	if (!call_read_only(r, max))
		return NULL;
	if ((m = message_read(kind, buf_slice(&r->body), r->page)) == NULL)
		fail_because(
		    r, ERR_INVALID, "The request message is malformed.");
	return m;
}

/*
 * Whether the next message of a duplex call has arrived completely.  *length is
 * set as soon as its prefix has.
 */
static bool
has_message(const struct duplex *d, size_t *length)
{
	size_t n = d->input.n - d->taken;

	if (n < PREFIX)
		return false;
	*length = be_get32((const unsigned char *)d->input.p + d->taken + 1);
	return n - PREFIX >= *length;
}

static enum received
receive_message(struct request *r, size_t max, struct slice *message)
{
	struct duplex *d = &r->duplex;
	size_t length = 0;
	bool is_complete;

	if (!has_message(d, &length))
		duplex_fill(r, max + PREFIX + READ_AHEAD);
	is_complete = has_message(d, &length) && length <= max;
	if (is_complete && d->input.p[d->taken] == 0) {
		*message = slice(d->input.p + d->taken + PREFIX, length);
		d->taken += PREFIX + length;
		return RECEIVED_MESSAGE;
	}
	if (is_complete)
		fail_titled(r, ERR_UNSUPPORTED, NULL, COMPRESSED);
	else if (buf_failed(&d->input))
		fail_with(r, ERR_NO_MEMORY);
	else if (length > max)
		fail_format(r, ERR_INVALID,
		    "A message of %zu bytes is too long: the limit is %zu.",
		    length, max);
	else if (!d->body.has_ended)
		return RECEIVED_NOTHING;
	else if (d->input.n == d->taken)
		return RECEIVED_END;
	else
		fail_because(r, ERR_INVALID, TRUNCATED);
	return RECEIVED_FAILURE;
}

/* The status and what follows it, to the empty line. */
static void
print_status(const struct reply *reply, struct buf *out)
{
	if (reply->trailers.n == 0) {
		buf_add_str(out, "grpc-status: 0\r\n");
	} else {
		buf_add_slice(out, buf_slice(&reply->trailers));
		buf_add_slice(out, buf_slice(&reply->own_headers));
	}
	buf_add_str(out, "\r\n");
	buf_fail_with(out, &reply->trailers);
}

static void
print_trailers(const struct request *r, struct buf *out)
{
	buf_add_str(out, "0\r\n");
	print_status(&r->reply, out);
}

/* Successful calls of the service Streams are timed. */
static void
count_call(const struct request *r)
{
	enum tally_class class = TALLY_SUCCESS;
	enum tally_timed timed = TALLY_TIMED;

	if (r->reply.trailers.n > 0 && r->failure.err == ERR_REDIRECT)
		class = TALLY_REDIRECT;
	else if (r->reply.trailers.n > 0)
		class = failure_is_servers(r->failure.err) ? TALLY_SERVER_ERROR
							   : TALLY_CLIENT_ERROR;
	else if (r->uri.nsegments == 2 &&
		 slice_is(
		     r->uri.segments[0], "event_store.client.streams.Streams"))
		timed = slice_is(r->uri.segments[1], "Read") ? TALLY_READ
							     : TALLY_APPEND;
	callers_note(r);
	meter_note(r, class, timed);
}

static struct answer
print_reply(struct request *r)
{
	struct slice none = slice("", 0), body = buf_slice(&r->reply.body);
	struct buf *out = &r->out;
	size_t head;

	count_call(r);
	buf_add_str(out, HEAD);
	if (body.n == 0 && !r->reply.is_streamed)
		print_status(&r->reply, out);
	else
		buf_add_str(out, "Transfer-Encoding: chunked\r\n\r\n");
	if (r->reply.is_streamed)
		body = none; /* it follows as the first piece */
	if (body.n > 0)
		buf_printf(out, "%zx\r\n", body.n);
	head = out->n;
	if (body.n > 0) {
		buf_add_str(out, "\r\n");
		print_trailers(r, out);
	}
	if (buf_failed(out) || reply_is_cut(&r->reply))
		return (struct answer){slice_str(WITHOUT_MEMORY), none, none};
	return (struct answer){
	    slice(out->p, head), body, slice_from(buf_slice(out), head)};
}

/* Only a call's message says whether it will wait, and that is read later. */
static bool
may_wait(const struct request *r)
{
	(void)r;
	return true;
}

const struct protocol grpc_protocol = {.finish = grpc_report,
    .print = print_reply,
    .may_wait = may_wait,
    .is_rpc = true,
    .print_trailers = print_trailers,
    .receive = receive_message};
