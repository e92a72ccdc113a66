#include "config.h"

#include <time.h>

#include "gateway/http2/call.h"
#include "gateway/http2/errors.h"
#include "gateway/http2/response.h"
#include "lib/be.h"

#define OUT_FULL 65536 /* bytes that the client has not taken: stop reading */
#define OUT_LOW  32768 /* resume */

/* Bytes of the longest message that is held back until it is whole. */
#define SHORT_MESSAGE 65536

/* A byte that has come, and has not been sent. */
static const char *
byte_at(const struct response_body *b, uint64_t offset)
{
	return b->kept.p + b->kept.n - (b->received - offset);
}

static void
find_messages(struct response_body *b)
{
	const unsigned char *head;

	while (b->last_ends <= b->received) {
		b->whole = b->last_ends;
		if (b->received - b->whole < CALL_MESSAGE_HEAD)
			return;
		head = (const unsigned char *)byte_at(b, b->whole);
		b->last_ends +=
		    CALL_MESSAGE_HEAD + (uint64_t)be_get32(head + 1);
	}
}

/* How many bytes the client could be sent now. */
static size_t
count_ready(const struct call *c)
{
	const struct response_body *b = &c->out;
	bool holds_back = c->request.is_grpc && !c->has_response &&
			  b->last_ends - b->whole <= SHORT_MESSAGE;

	return (size_t)((holds_back ? b->whole : b->received) - b->sent);
}

bool
response_add(void *call, struct slice piece)
{
	struct call *c = call;
	struct response_body *b = &c->out;
	size_t unsent = (size_t)(b->received - b->sent);

	if (b->kept.n > 2 * unsent) {
		memmove(b->kept.p, byte_at(b, b->sent), unsent);
		b->kept.n = unsent;
	}
	buf_add_slice(&b->kept, piece);
	if (buf_failed(&b->kept))
		return false;
	b->received += piece.n;
	c->session->gateway->metrics.response_bytes += piece.n;
	if (c->request.is_grpc)
		find_messages(b);
	return true;
}

void
response_discard(struct call *c)
{
	c->session->gateway->metrics.response_bytes -=
	    c->out.received - c->out.sent;
	buf_fini(&c->out.kept);
	c->out = (struct response_body){0};
}

bool
response_drop_part(struct call *c)
{
	struct response_body *b = &c->out;
	size_t part = (size_t)(b->received - b->whole);

	if (b->sent > b->whole)
		return false;
	c->session->gateway->metrics.response_bytes -= part;
	b->kept.n -= part;
	b->received = b->last_ends = b->whole;
	return true;
}

/*
 * A response that has a length is complete in its worker, where a thread is
 * blocked on sending it.
 */
bool
response_wants_more(const struct call *c)
{
	const struct gateway *g = c->session->gateway;
	uint64_t all = g->metrics.response_bytes;
	size_t ready = count_ready(c);

	if (ready == 0)
		return true;
	return all <= g->max_unread &&
	       (ready < OUT_FULL ||
		   (c->response.has_length && all <= g->max_unread / 2));
}

static nghttp2_nv
make_field(struct slice name, struct slice value)
{
	return (nghttp2_nv){(uint8_t *)(uintptr_t)name.p,
	    (uint8_t *)(uintptr_t)value.p, name.n, value.n,
	    NGHTTP2_NV_FLAG_NONE};
}

/* Make what nghttp2 takes of lines; returns how many fields there are. */
static size_t
list_fields(nghttp2_nv list[CGI_FIELDS_MAX], struct slice lines)
{
	struct cgi_field f;
	size_t n = 0;

	while (cgi_take_field(&lines, &f))
		list[n++] = make_field(f.name, f.value);
	return n;
}

static bool
submit_trailers(struct call *c)
{
	nghttp2_nv list[CGI_FIELDS_MAX];
	size_t n = list_fields(list, buf_slice(&c->response.trailers));

	return http2_call_succeeded(c,
	    nghttp2_submit_trailer(c->session->h2, c->id, list, n),
	    "sending trailers");
}

/* nghttp2 wants more of the body. */
static ssize_t
read_out(nghttp2_session *h2, int32_t id, uint8_t *p, size_t n, uint32_t *flags,
    nghttp2_data_source *source, void *data)
{
	struct call *c = source->ptr;
	size_t left = count_ready(c);

	(void)h2;
	(void)id;
	(void)data;
	if (c->is_reset || (left == 0 && !c->has_response))
		return NGHTTP2_ERR_DEFERRED;
	if (n > left)
		n = left;
	if (n > 0)
		memcpy(p, byte_at(&c->out, c->out.sent), n);
	c->out.sent += n;
	c->session->gateway->metrics.response_bytes -= n;
	if (left - n <= OUT_LOW && c->upstream.channel != NULL)
		upstream_resume(&c->upstream);
	if (n == left && c->has_response) {
		*flags |= NGHTTP2_DATA_FLAG_EOF;
		if (c->response.trailers.n > 0) {
			*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
			if (!submit_trailers(c)) /* the stream is being reset */
				return NGHTTP2_ERR_DEFERRED;
		}
	}
	return (ssize_t)n;
}

void
response_schedule(struct call *c)
{
	if (!c->is_due)
		TAILQ_INSERT_TAIL(&c->session->due, c, due);
	c->is_due = true;
	output_buffer_flush(&c->session->output);
}

void
response_open_window(struct call *c, size_t n)
{
	http2_call_succeeded(c,
	    nghttp2_session_consume_stream(c->session->h2, c->id, n),
	    "updating a stream's window");
}

void
response_send_continue(struct call *c)
{
	nghttp2_nv status = make_field(slice_str(":status"), slice_str("100"));

	http2_call_succeeded(c,
	    nghttp2_submit_headers(c->session->h2, NGHTTP2_FLAG_NONE, c->id,
		NULL, &status, 1, NULL),
	    "sending headers");
}

/* Workers leave it to the web server, and caches need it. */
static nghttp2_nv
date_field(void)
{
	static char text[sizeof("Sun, 06 Nov 1994 08:49:37 GMT")];
	static time_t printed;
	time_t now = time(NULL);
	struct tm tm;

	if (now != printed)
		strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S GMT",
		    gmtime_r(&now, &tm));
	printed = now;
	return make_field(slice_str("date"), slice_str(text));
}

static void
begin_response(struct call *c)
{
	nghttp2_data_provider body = {{.ptr = c}, read_out};
	bool has_body =
	    !c->has_response || c->out.received + c->response.trailers.n > 0;
	nghttp2_nv list[CGI_FIELDS_MAX + 2];
	char status[BUF_INT_SIZE];
	size_t n;

	n = buf_print_int(status, c->response.status);
	list[0] = make_field(slice_str(":status"), slice(status, n));
	n = 1 + list_fields(list + 1, buf_slice(&c->response.head));
	if (!c->request.is_grpc && !c->is_for_web)
		list[n++] = date_field();
	http2_call_succeeded(c,
	    nghttp2_submit_response(
		c->session->h2, c->id, list, n, has_body ? &body : NULL),
	    "sending headers");
	c->has_begun = true;
}

static void
resume_body(struct call *c)
{
	int result = nghttp2_session_resume_data(c->session->h2, c->id);

	/* INVALID_ARGUMENT only says that read_out() had not deferred. */
	if (result != NGHTTP2_ERR_INVALID_ARGUMENT)
		http2_call_succeeded(c, result, "resuming a response");
}

void
response_send(struct call *c)
{
	/*
	 * gRPC has a response without messages in one block of headers, so that
	 * one must be seen to its end before it begins.
	 */
	bool may_be_one_block = c->request.is_grpc && !c->response.is_chunked &&
				c->out.received == 0 && !c->has_response;

	if (c->early_end.is_held)
		return;
	if (c->has_begun)
		resume_body(c);
	else if (c->response.part != CGI_HEAD && !may_be_one_block)
		begin_response(c);
}
