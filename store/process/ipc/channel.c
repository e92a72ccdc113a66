#include "config.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/be.h"
#include "lib/clock.h"
#include "store/process/ipc/channel.h"

#define HEAD_SIZE   5
#define READ_BYTES  ((size_t)64 << 10) /* minimum space for one read */
#define KEPT_BYTES  ((size_t)1 << 20)  /* a larger buffer is freed */
#define SMALL_BYTES ((size_t)64 << 10) /* copied, to be sent with its head */
#define MAX_POLL_MS 60000

void
channel_close(struct channel *c)
{
	if (c->layer != NULL)
		c->layer->free(c->session);
	if (c->fd >= 0)
		close(c->fd);
	buf_fini(&c->in);
	*c = (struct channel){.fd = -1};
}

enum err
channel_await(const struct channel *c, short events, int64_t deadline)
{
	struct pollfd p = {.fd = c->fd, .events = events};
	int64_t ms;

	while ((ms = deadline - clock_mono_ms()) > 0)
		if (poll(&p, 1, ms < MAX_POLL_MS ? (int)ms : MAX_POLL_MS) > 0)
			return ERR_OK;
	return ERR_BUSY;
}

bool
channel_is_idle(const struct channel *c)
{
	struct pollfd p = {.fd = c->fd, .events = POLLIN};

	return c->fd >= 0 && poll(&p, 1, 0) == 0;
}

void
channel_add_head(struct buf *b, enum frame_kind kind, size_t n)
{
	unsigned char head[HEAD_SIZE];

	assert(n <= UINT32_MAX);
	be_put32(head, (uint32_t)n);
	head[4] = (unsigned char)kind;
	buf_add(b, head, sizeof(head));
}

static ssize_t
write_some(struct channel *c, struct slice s)
{
	return c->layer != NULL ? c->layer->write(c->session, s.p, s.n)
				: send(c->fd, s.p, s.n, MSG_NOSIGNAL);
}

void
channel_write_now(struct channel *c, struct buf *b)
{
	ssize_t n;

	while (!buf_failed(b) && b->n > 0 &&
	       (n = write_some(c, buf_slice(b))) > 0) {
		b->n -= (size_t)n;
		memmove(b->p, b->p + n, b->n);
	}
}

enum err
channel_write(struct channel *c, struct slice s, int64_t deadline)
{
	ssize_t n;

	while (s.n > 0) {
		n = write_some(c, s);
		if (n > 0)
			s = slice_from(s, (size_t)n);
		else if (errno != EAGAIN && errno != EINTR)
			return ERR_UNAVAILABLE;
		else if (channel_await(c, POLLOUT, deadline) != ERR_OK)
			return ERR_BUSY;
	}
	return ERR_OK;
}

enum err
channel_send(struct channel *c, struct frame f, int64_t deadline)
{
	const bool is_small = f.bytes.n <= SMALL_BYTES;
	struct buf out = {0};
	enum err e;

	channel_add_head(&out, f.kind, f.bytes.n);
	if (is_small)
		buf_add_slice(&out, f.bytes);
	if ((e = buf_error(&out)) == ERR_OK)
		e = channel_write(c, buf_slice(&out), deadline);
	if (e == ERR_OK && !is_small)
		e = channel_write(c, f.bytes, deadline);
	buf_fini(&out);
	return e;
}

void
channel_release(struct channel *c)
{
	if (c->used == 0)
		return;
	c->in.n -= c->used;
	memmove(c->in.p, c->in.p + c->used, c->in.n);
	c->used = 0;
	if (c->in.n == 0 && c->in.size > KEPT_BYTES)
		buf_fini(&c->in);
}

/*
 * Read until the buffer has so many unused bytes.  It grows with what arrives,
 * not with what a frame's head claims.  A layer is read before the socket is
 * polled, since it may hold bytes of its own.
 */
static enum err
fill_buffer(struct channel *c, size_t wanted, int64_t deadline)
{
	bool must_wait = c->layer == NULL;
	size_t space;
	ssize_t n;
	char *to;

	while (c->in.n - c->used < wanted) {
		channel_release(c);
		if (must_wait && channel_await(c, POLLIN, deadline) != ERR_OK)
			return ERR_BUSY;
		if ((to = buf_room(&c->in, READ_BYTES)) == NULL)
			return ERR_NO_MEMORY;
		space = c->in.size - c->in.n;
		n = c->layer != NULL ? c->layer->read(c->session, to, space)
				     : recv(c->fd, to, space, 0);
		if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
			return ERR_UNAVAILABLE;
		if (n > 0)
			buf_end(&c->in, to + n);
		must_wait = n < 0;
	}
	return ERR_OK;
}

enum err
channel_peek(struct channel *c, struct frame *f, int64_t deadline)
{
	enum err e = fill_buffer(c, HEAD_SIZE, deadline);
	const unsigned char *head;

	if (e != ERR_OK)
		return e;
	head = (const unsigned char *)c->in.p + c->used;
	*f = (struct frame){.kind = head[4], .bytes.n = be_get32(head)};
	return f->bytes.n > c->max_bytes ? ERR_TOO_LARGE : ERR_OK;
}

enum err
channel_receive(struct channel *c, struct frame *f, int64_t deadline)
{
	enum err e;

	if ((e = channel_peek(c, f, deadline)) != ERR_OK ||
	    (e = fill_buffer(c, HEAD_SIZE + f->bytes.n, deadline)) != ERR_OK)
		return e;
	f->bytes.p = c->in.p + c->used + HEAD_SIZE;
	c->used += HEAD_SIZE + f->bytes.n;
	return ERR_OK;
}
