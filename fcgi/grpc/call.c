#include "config.h"

#include <stdlib.h>
#include <sys/param.h>

#include "fcgi/grpc/call.h"
#include "fcgi/grpc/compression.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/server/callers.h"
#include "fcgi/server/fastcgi/request_body.h"
#include "fcgi/server/header.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/append/admission.h"
#include "fcgi/service/pending_write.h"
#include "lib/be.h"
#include "lib/config/conf.h"
#include "store/events/protobuf.h"

/* In front of each message: whether it is compressed, and its length. */
#define PREFIX 5

/* The gateway passes a longer call on while the client is still sending. */
#define COLLECTED ((size_t)32 << 20)

#define HEAD "Status: 200 OK\r\nContent-Type: application/grpc\r\n"

#define OUT_OF_MEMORY                                                 \
	HEAD "grpc-status: 14\r\ngrpc-message: The server is out of " \
	     "memory.\r\n\r\n"

#define TRUNCATED "The last message is shorter than its declared length."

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
	if (request_body_is_cut(r))
		return fail_because(r, ERR_UNAVAILABLE,
		    "The server in front of Rill did not deliver the whole "
		    "call. Nothing was written; it is safe to retry.");
	return fail_because(r, ERR_INVALID, TRUNCATED);
}

static bool
refuse_length(struct request *r, enum err e, size_t length, size_t max)
{
	r->failure.size = length;
	r->failure.limit = max;
	return fail_format(
	    r, e, "A message is longer than the limit of %zu bytes.", max);
}

/* Into the request's body.  too_large is the error for more than max bytes. */
static bool
inflate_message(
    struct request *r, struct slice message, size_t max, enum err too_large)
{
	enum err e = compression_inflate(r, message, max);

	if (e == ERR_TOO_LARGE)
		return refuse_length(r, too_large, max + 1, max);
	if (e == ERR_EVENT_TOO_LARGE)
		return fail_format(r, ERR_TOO_LARGE,
		    "A compressed message has an event that is larger than the "
		    "limit of %zu bytes.",
		    r->server->conf->max_event_bytes);
	if (e == ERR_INVALID)
		return fail_because(r, e, "A compressed message is damaged.");
	if (e != ERR_UNSUPPORTED)
		return e == ERR_OK || fail_with(r, e);
	reply_own_header(
	    &r->reply, "grpc-accept-encoding", "%s", COMPRESSION_ACCEPTED);
	return fail_titled(r, e, NULL,
	    "A message is compressed with neither gzip nor deflate.");
}

/* The body keeps its buffer, and no copy of a password is left behind. */
static bool
inflate_body(struct request *r, size_t max, enum err too_large)
{
	struct input_cost cost = {r, 0};
	size_t n = r->body.n;
	char *copy = input_budget_charge(&cost, n) ? malloc(n + 1) : NULL;
	bool is_inflated = copy != NULL || fail_with(r, ERR_NO_MEMORY);

	if (copy != NULL) {
		memcpy(copy, r->body.p, n);
		explicit_bzero(r->body.p, n);
		is_inflated =
		    inflate_message(r, slice(copy, n), max, too_large);
		explicit_bzero(copy, n);
	}
	free(copy);
	input_budget_charge(&cost, 0);
	return is_inflated;
}

/* The prefix has been read. */
static bool
read_message(struct request *r, size_t *used, size_t max, enum err too_large)
{
	size_t length = be_get32((const unsigned char *)r->body.p + 1);
	bool is_compressed = r->body.p[0] != 0;

	if (length > max)
		return refuse_length(r, too_large, length, max);
	*used += PREFIX + length;
	if (*used > COLLECTED && !input_budget_hold_thread(r))
		return false;
	buf_reset(&r->body);
	if (length > 0 && request_body_read_part(r, length) < length)
		return fail_incomplete(r);
	return !is_compressed || inflate_body(r, max, too_large);
}

static enum received
read_next(struct request *r, size_t *used, size_t max, enum err too_large)
{
	size_t got;
	bool is_read;

	buf_reset(&r->body);
	got = request_body_read_part(r, PREFIX);
	if (got == 0 && !buf_failed(&r->body) && !request_body_is_cut(r)) {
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
	const struct conf *c = r->server->conf;
	size_t bytes = r->pending->events.bytes;
	enum received got;

	if (bytes <= c->max_append_bytes) {
		input_budget_meter_page(r);
		got = read_next(r, used, admission_max_message(c) - bytes,
		    ERR_APPEND_TOO_LARGE);
		if (r->failure.err != ERR_APPEND_TOO_LARGE)
			return got;
		bytes += r->failure.size;
	}
	fail_titled(r, ERR_APPEND_TOO_LARGE, NULL, NULL);
	buf_printf(
	    &r->failure.sentence, ADMISSION_TOO_LARGE, c->max_append_bytes);
	r->failure.size = bytes;
	r->failure.limit = c->max_append_bytes;
	return RECEIVED_FAILURE;
}

bool
call_read_only(struct request *r, size_t max)
{
	size_t used = 0;
	enum received got = read_next(r, &used, max, ERR_TOO_LARGE);

	if (got != RECEIVED_MESSAGE)
		return got == RECEIVED_END &&
		       fail_because(r, ERR_INVALID, "The call has no message.");
	if (request_body_read_part(r, 1) > 0)
		return fail_because(
		    r, ERR_INVALID, "The call has more than one message.");
	r->is_whole = !request_body_is_cut(r);
	return r->is_whole || fail_incomplete(r);
}

void *
call_message(
    struct request *r, const ProtobufCMessageDescriptor *kind, size_t max)
{
	void *m;

	if (!call_read_only(r, max))
		return NULL;
	if ((m = protobuf_read(kind, buf_slice(&r->body), r->page)) == NULL)
		fail_because(
		    r, ERR_INVALID, "The request message is malformed.");
	return m;
}

/* The next message of a duplex call, as far as it has arrived. */
struct frame {
	struct slice bytes;
	size_t length; /* of all of it */
	bool is_compressed;
	bool has_head, is_complete;
};

static struct frame
next_frame(const struct duplex *d)
{
	size_t n = d->input.n - d->consumed;
	struct frame a = {.length = 0};
	const char *p;

	if (n < PREFIX)
		return a;
	p = d->input.p + d->consumed;
	a.length = be_get32((const unsigned char *)p + 1);
	a.is_compressed = p[0] != 0;
	a.is_complete = n - PREFIX >= a.length;
	a.has_head = a.is_complete || n >= DUPLEX_HEAD_BYTES;
	a.bytes = slice(p + PREFIX, a.is_complete ? a.length : n - PREFIX);
	return a;
}

static enum received
consume_frame(struct request *r, size_t max, struct slice *message)
{
	struct frame a = next_frame(&r->duplex);

	if (a.is_compressed && !inflate_message(r, a.bytes, max, ERR_INVALID))
		return RECEIVED_FAILURE;
	*message = a.is_compressed ? buf_slice(&r->body) : a.bytes;
	r->duplex.consumed += PREFIX + a.length;
	return RECEIVED_MESSAGE;
}

static enum received
receive_message(struct request *r, size_t max, struct slice *message)
{
	struct duplex *d = &r->duplex;
	bool has_space = next_frame(d).is_complete || duplex_fill(r);
	struct frame a = next_frame(d);

	if (a.is_complete && a.length <= max)
		return consume_frame(r, max, message);
	if (buf_failed(&d->input))
		fail_with(r, ERR_NO_MEMORY);
	else if (a.length > max && (a.has_head || d->body.has_ended))
		refuse_length(r, ERR_INVALID, a.length, max);
	else if (!has_space)
		fail_because(r, ERR_OVER_LIMIT, INPUT_BUDGET_IS_FULL);
	else if (!d->body.has_ended)
		return RECEIVED_NOTHING;
	else if (d->input.n == d->consumed)
		return RECEIVED_END;
	else
		fail_because(r, ERR_INVALID, TRUNCATED);
	return RECEIVED_FAILURE;
}

static size_t
peek_message(struct request *r, struct slice *head)
{
	const struct duplex *d = &r->duplex;
	struct frame a = next_frame(d);

	if (!a.has_head || buf_failed(&d->input) ||
	    (d->body.has_ended && !a.is_complete))
		return 0;
	if (a.is_compressed) {
		/* It fails when the head is full, or the input at its end. */
		(void)compression_inflate(r, a.bytes, DUPLEX_HEAD_BYTES);
		a.bytes = buf_slice(&r->body);
	}
	*head = slice(a.bytes.p, MIN(a.bytes.n, DUPLEX_HEAD_BYTES));
	return a.length;
}

static void
skip_message(struct request *r)
{
	duplex_skip(r, PREFIX + next_frame(&r->duplex).length);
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

static void
count_call(const struct request *r)
{
	enum tally_class class = TALLY_SUCCESS;

	if (r->reply.trailers.n > 0 && r->failure.err == ERR_REDIRECT)
		class = TALLY_REDIRECT;
	else if (r->reply.trailers.n > 0)
		class = failure_is_servers(r->failure.err) ? TALLY_SERVER_ERROR
							   : TALLY_CLIENT_ERROR;
	callers_record(r);
	meter_note(r, class,
	    r->uri.nsegments == 2 &&
		slice_is(
		    r->uri.segments[0], "event_store.client.streams.Streams") &&
		slice_is(r->uri.segments[1], "Read"));
}

static struct answer
print_reply(struct request *r)
{
	struct slice none = slice("", 0), body;
	struct buf *out = &r->out;
	size_t head;

	count_call(r);
	if (!r->reply.is_streamed)
		compression_deflate(r);
	body = buf_slice(&r->reply.body);
	buf_add_str(out, HEAD);
	if (compression_is_wanted(r))
		buf_add_str(out, "grpc-encoding: gzip\r\n");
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
		return (struct answer){slice_str(OUT_OF_MEMORY), none, none};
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
    .compress = compression_deflate,
    .print_trailers = print_trailers,
    .receive = receive_message,
    .peek = peek_message,
    .skip = skip_message};
