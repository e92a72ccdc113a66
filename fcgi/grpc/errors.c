#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/reply.h"

#define HEAD                 \
	"Status: 200 OK\r\n" \
	"Content-Type: application/grpc\r\n"

#define INSECURE_HINT                                                         \
	" You are not signed in: most clients send no password without TLS. " \
	"For development, rill --insecure (make run INSECURE=1) gives "       \
	"everyone full access."

/* What an HTTP status is to a gRPC client; 404 and 405: there is no such call.
 */
static const struct {
	int http;
	enum grpc_status grpc;
} statuses[] = {
    {200, GRPC_OK},
    {400, GRPC_INVALID},
    {401, GRPC_UNAUTHENTICATED},
    {403, GRPC_DENIED},
    {404, GRPC_UNIMPLEMENTED},
    {405, GRPC_UNIMPLEMENTED},
    {411, GRPC_INVALID},
    {413, GRPC_EXHAUSTED},
    {414, GRPC_INVALID},
    {415, GRPC_UNIMPLEMENTED},
    {503, GRPC_UNAVAILABLE},
};

static const struct {
	enum err err;
	enum grpc_status status;
	const char *exception;
	const char *told; /* what Python's client looks for; NULL: as HTTP */
} errors[] = {
    {ERR_NO_STREAM, GRPC_NOT_FOUND, "stream-not-found", NULL},
    {ERR_NO_EVENT, GRPC_NOT_FOUND, NULL, NULL},
    {ERR_DELETED, GRPC_PRECONDITION, "stream-deleted",
	"The stream is deleted."},
    {ERR_DENIED, GRPC_DENIED, "access-denied", NULL},
    {ERR_NOT_ACKED, GRPC_ABORTED, NULL, NULL},
};

static enum grpc_status
status_of(const struct reply *r)
{
	const size_t n = sizeof(statuses) / sizeof(statuses[0]);
	size_t i = 0;

	if (r->grpc_status != 0)
		return (enum grpc_status)r->grpc_status;
	while (i < n && statuses[i].http != r->status)
		i++;
	return i < n ? statuses[i].grpc : GRPC_INTERNAL;
}

void
grpc_refuse_as(struct reply *r, enum grpc_status status, const char *exception)
{
	r->grpc_status = (int)status;
	r->exception = exception;
}

void
grpc_take_back(struct reply *r)
{
	reply_status(r, 200, "OK");
	grpc_refuse_as(r, GRPC_OK, NULL);
	buf_reset(&r->body);
}

void
grpc_note_error(struct reply *r, enum err e)
{
	const size_t n = sizeof(errors) / sizeof(errors[0]);
	size_t i = 0;

	while (i < n && errors[i].err != e)
		i++;
	if (i == n)
		return;
	if (errors[i].told != NULL)
		reply_refuse_why(r, r->status, r->reason, errors[i].told);
	grpc_refuse_as(r, errors[i].status, errors[i].exception);
}

/* Escaped as grpc-message is: %XX for all but printable ASCII, and for %. */
static void
add_escaped(struct buf *b, struct slice s, bool with_percent)
{
	unsigned char c;
	size_t i;

	for (i = 0; i < s.n; i++) {
		c = (unsigned char)s.p[i];
		if (c < 0x20 || c > 0x7e || (with_percent && c == '%'))
			buf_printf(b, "%%%02X", c);
		else
			buf_add_char(b, s.p[i]);
	}
}

void
grpc_trailer(struct reply *r, const char *name, struct slice value)
{
	buf_add_str(&r->trailers, name);
	buf_add_str(&r->trailers, ": ");
	add_escaped(&r->trailers, value, false);
	buf_add_str(&r->trailers, "\r\n");
}

struct slice
grpc_message(const struct reply *r)
{
	static const char *const phrases[] = {
	    "Bad Request. ", "Conflict. ", "Not Found. "};
	struct slice told = slice_trim(buf_slice(&r->body));
	size_t i;

	for (i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++)
		if (slice_starts(told, phrases[i]))
			return slice_from(told, strlen(phrases[i]));
	return told;
}

static void
print_end(const struct reply *r, struct buf *out)
{
	enum grpc_status status = status_of(r);

	buf_add_str(out, "grpc-status: ");
	buf_add_int(out, status);
	buf_add_str(out, "\r\n");
	if (status == GRPC_OK)
		return;
	buf_add_str(out, "grpc-message: ");
	add_escaped(out, grpc_message(r), true);
	if (status == GRPC_DENIED && r->is_anybodys)
		buf_add_str(out, INSECURE_HINT);
	buf_add_str(out, "\r\n");
	if (r->exception != NULL) {
		buf_add_str(out, "exception: ");
		buf_add_str(out, r->exception);
		buf_add_str(out, "\r\n");
	}
	buf_add_slice(out, buf_slice(&r->trailers));
	buf_add_slice(out, buf_slice(&r->own_headers));
}

void
grpc_print_end(const struct reply *r, struct buf *out)
{
	buf_add_str(out, "0\r\n");
	print_end(r, out);
	buf_add_str(out, "\r\n");
}

struct answer
grpc_print(const struct reply *r, struct buf *out)
{
	struct slice none = slice("", 0);
	size_t head;

	buf_add_str(out, HEAD);
	if (r->status != 200 || (r->body.n == 0 && !r->goes_on)) {
		print_end(r, out);
		buf_add_str(out, "\r\n");
		return (struct answer){buf_slice(out), none, none};
	}
	buf_add_str(out, "Transfer-Encoding: chunked\r\n\r\n");
	if (r->goes_on)
		return (struct answer){buf_slice(out), none, none};
	buf_printf(out, "%zx\r\n", r->body.n);
	head = out->n;
	buf_add_str(out, "\r\n");
	grpc_print_end(r, out);
	return (struct answer){slice(out->p, head), buf_slice(&r->body),
	    slice_from(buf_slice(out), head)};
}
