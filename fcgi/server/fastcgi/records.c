#include "config.h"

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "fcgi/server/fastcgi/records.h"
#include "lib/clock.h"

#define AHEAD_MS      10000 /* for a web server to read what was sent ahead */
#define HEARD_AT_ONCE 32768

/* The end of the stream, and of the request; all zero is its success. */
struct end {
	FCGI_Header stream;
	FCGI_EndRequestRecord request;
};

size_t
records_request_size(struct slice s)
{
	struct slice content, rest = s;
	struct fastcgi_header h;
	int id = -1;

	while (fastcgi_read_record(&rest, &h, &content) &&
	       (id < 0 || h.id == id)) {
		if (h.type == FCGI_STDIN && content.n == 0)
			return s.n - rest.n;
		id = h.id;
	}
	return 0;
}

static struct end
end_of(const FCGX_Request *r)
{
	return (struct end){
	    .stream = fastcgi_encode_header(FCGI_STDOUT, r->requestId, 0),
	    .request.header = fastcgi_encode_header(
		FCGI_END_REQUEST, r->requestId, sizeof(FCGI_EndRequestBody)),
	    .request.body.appStatusB0 = (unsigned char)r->appStatus};
}

/* An iovec for bytes that are only read. */
static struct iovec
iovec_of(const void *p, size_t n)
{
	return (struct iovec){(void *)(uintptr_t)p, n};
}

/* Take the first bytes, at most so many, off s. */
static struct iovec
take_iovec(struct slice *s, size_t most)
{
	struct iovec v = iovec_of(s->p, s->n < most ? s->n : most);

	if (v.iov_len > 0)
		*s = slice_from(*s, v.iov_len);
	return v;
}

/*
 * Go past the first n bytes of the parts, which were written; returns how many
 * parts that ends.
 */
static int
skip_written(const struct iovec *v, int parts, size_t *n)
{
	int i;

	for (i = 0; i < parts && *n >= v[i].iov_len; i++)
		*n -= v[i].iov_len;
	return i;
}

/* Where records go, and how long the web server may take none of them. */
struct way {
	int fd;
	int ms;
};

/* Wait until the web server has room for more.  False: it will have none. */
static bool
await_room(const struct way *w)
{
	struct pollfd p = {w->fd, POLLOUT, 0};
	int r;

	do
		r = poll(&p, 1, w->ms);
	while (r < 0 && errno == EINTR);
	return r > 0;
}

static ssize_t
write_some(const struct way *w, struct iovec *v, int parts)
{
	struct msghdr m = {.msg_iov = v, .msg_iovlen = (size_t)parts};
	ssize_t n;

	do
		n = sendmsg(w->fd, &m, MSG_DONTWAIT | MSG_NOSIGNAL);
	while (n < 0 && (errno == EINTR || (errno == EAGAIN && await_room(w))));
	return n;
}

static bool
write_all(const struct way *w, struct iovec *v, int parts)
{
	ssize_t written;
	size_t n;
	int done;

	while (parts > 0) {
		if ((written = write_some(w, v, parts)) < 0)
			return false;
		n = (size_t)written;
		done = skip_written(v, parts, &n);
		v += done;
		parts -= done;
		if (parts > 0)
			*v = iovec_of((char *)v->iov_base + n, v->iov_len - n);
	}
	return true;
}

bool
records_send(const FCGX_Request *r, struct answer a, int ms)
{
	struct way way = {r->ipcFd, ms};
	struct end end = end_of(r);
	struct iovec v[5];
	FCGI_Header header;
	bool is_last, sent;

	do {
		v[1] = take_iovec(&a.head, FASTCGI_MAX_CONTENT);
		v[2] = take_iovec(&a.body, FASTCGI_MAX_CONTENT - v[1].iov_len);
		v[3] = take_iovec(
		    &a.tail, FASTCGI_MAX_CONTENT - v[1].iov_len - v[2].iov_len);
		header = fastcgi_encode_header(FCGI_STDOUT, r->requestId,
		    v[1].iov_len + v[2].iov_len + v[3].iov_len);
		v[0] = iovec_of(&header, sizeof(header));
		is_last = a.head.n + a.body.n + a.tail.n == 0;
		v[4] = iovec_of(&end, is_last ? sizeof(end) : 0);
		sent = write_all(&way, v, 5);
	} while (sent && !is_last);
	return sent;
}

bool
records_send_ahead(const FCGX_Request *r, struct slice head)
{
	struct way way = {r->ipcFd, AHEAD_MS};
	FCGI_Header header =
	    fastcgi_encode_header(FCGI_STDOUT, r->requestId, head.n);
	struct iovec v[] = {
	    iovec_of(&header, sizeof(header)), iovec_of(head.p, head.n)};
	int64_t end = clock_mono_ms() + AHEAD_MS;
	int unread = 0;

	if (!write_all(&way, v, 2))
		return false;
	while (ioctl(r->ipcFd, SIOCOUTQ, &unread) == 0 && unread > 0 &&
	       clock_mono_ms() < end)
		clock_sleep_ms(1);
	return unread == 0;
}

void
records_add(struct buf *b, const FCGX_Request *r, struct slice piece)
{
	fastcgi_add_records(b, FCGI_STDOUT, r->requestId, piece);
}

void
records_add_end(struct buf *b, const FCGX_Request *r)
{
	struct end end = end_of(r);

	buf_add(b, &end, sizeof(end));
}

void
records_add_overloaded(struct buf *b, const FCGX_Request *r)
{
	struct end end = end_of(r);

	end.request.body.protocolStatus = FCGI_OVERLOADED;
	buf_add(b, &end, sizeof(end));
}

void
records_add_answer(struct buf *b, int id, struct answer a)
{
	const FCGX_Request r = {.requestId = id};

	records_add(b, &r, a.head);
	records_add(b, &r, a.body);
	records_add(b, &r, a.tail);
	records_add_end(b, &r);
}

void
records_add_sent_back(struct buf *b, int id)
{
	struct end end = end_of(&(FCGX_Request){.requestId = id});

	end.request.body.protocolStatus = FCGI_CANT_MPX_CONN;
	buf_add(b, &end.request, sizeof(end.request));
}

struct slice
records_rest_of_current(struct slice records, size_t written)
{
	struct slice content, rest = records;
	struct fastcgi_header h;
	size_t end = 0;

	while (end < written && fastcgi_read_record(&rest, &h, &content))
		end = records.n - rest.n;
	return slice(records.p + written, MAX(end, written) - written);
}

bool
records_write(const FCGX_Request *r, struct slice s, size_t *n)
{
	ssize_t written;

	*n = 0;
	do
		written = send(r->ipcFd, s.p, s.n, MSG_DONTWAIT | MSG_NOSIGNAL);
	while (written < 0 && errno == EINTR);
	if (written < 0)
		return errno == EAGAIN;
	*n = (size_t)written;
	return true;
}

/* False: a record is not part of a body. */
static bool
take_records(struct records_body *b, struct slice s, struct buf *to)
{
	const struct fastcgi_header *h = &b->reader.header;
	struct slice content;

	while (fastcgi_read_piece(&b->reader, &s, &content)) {
		b->has_ended = h->length == 0;
		b->is_aborted = h->type == FCGI_ABORT_REQUEST && b->has_ended;
		if (h->type != FCGI_STDIN && !b->is_aborted)
			return false;
		buf_add_slice(to, content);
	}
	return true;
}

bool
records_hear(
    const FCGX_Request *r, struct records_body *b, struct buf *to, size_t most)
{
	char room[HEARD_AT_ONCE];
	ssize_t n = sizeof(room);

	while (!b->has_ended && to->n < most && n == sizeof(room)) {
		do
			n = recv(r->ipcFd, room, sizeof(room), MSG_DONTWAIT);
		while (n < 0 && errno == EINTR);
		if (n < 0 && errno == EAGAIN)
			return true;
		if (n <= 0 || !take_records(b, slice(room, (size_t)n), to))
			return false;
	}
	return true;
}
