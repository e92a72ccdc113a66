#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fcgi/server/fastcgi/front_trust.h"
#include "fcgi/server/fastcgi/mux.h"
#include "fcgi/server/fastcgi/mux_call.h"
#include "fcgi/server/fastcgi/records.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/mutex.h"
#include "protocol/mux.h"

#define MAX_MUXES  8 /* one for each gateway */
#define READ_BYTES 65536

/* So much is written though more follows, for the gateway to get on with. */
#define FLUSH_BYTES 32768

/* While so much is unwritten, calls are sent back instead of being served. */
#define BACKLOG_BYTES ((size_t)1 << 20)

/* A peer that leaves so much unread and still sends calls is no gateway. */
#define MAX_UNREAD (256 * BACKLOG_BYTES)

#define KEPT_BYTES (4 * FLUSH_BYTES) /* by a buffer that is empty */
#define DRAIN_MS   1000 /* for the gateway to read, when the worker stops */

STAILQ_HEAD(mux_calls, mux_call);

struct mux {
	struct epoll_handler readable, writable;
	struct muxes *all;
	LIST_ENTRY(mux) link;
	struct front_peer peer;
	int fd;
	int write_fd; /* a duplicate, which epoll can watch independently */

	/* These belong to the thread that got the readable event. */
	char input[READ_BYTES];
	size_t ninput; /* of a request that is not yet whole */

	/* These belong to the thread that set is_writing, or got writable. */
	struct buf sending;
	size_t sent;

	struct buf out;
	unsigned int ncalls; /* that are not answered */
	bool has_ended;      /* nothing more is read */
	bool is_writing;
};

struct muxes {
	struct epoll_handler wakeup; /* wakes a thread for the call queue */
	int epoll;
	int wakeup_fd; /* always readable */
	atomic_uint n;
	struct mutex mutex; /* of what follows, and the last part of each mux */
	LIST_HEAD(mux_list, mux) list;
	struct mux_calls queue;
	bool is_signalled, is_closing;
};

/* An event that epoll reports once; it must be watched again after that. */
static struct epoll_event
once(uint32_t events, struct epoll_handler *w)
{
	return (struct epoll_event){events | EPOLLONESHOT, {.ptr = w}};
}

static bool
watch_fd(struct muxes *all, int how, int fd, struct epoll_event e)
{
	return epoll_ctl(all->epoll, how, fd, &e) == 0;
}

static void
free_mux(struct mux *m)
{
	if (m->write_fd >= 0)
		close(m->write_fd);
	close(m->fd);
	buf_fini(&m->sending);
	buf_fini(&m->out);
	explicit_bzero(m->input, m->ninput);
	free(m);
}

static void
remove_mux(struct mux *m)
{
	LIST_REMOVE(m, link);
	atomic_fetch_sub(&m->all->n, 1);
	free_mux(m);
}

/* False: the gateway has no space for the rest. */
static bool
send_pending(struct mux *m)
{
	ssize_t n = 0;

	while (!buf_failed(&m->sending) && m->sent < m->sending.n &&
	       (n = send(m->fd, m->sending.p + m->sent, m->sending.n - m->sent,
		    MSG_DONTWAIT | MSG_NOSIGNAL)) >= 0)
		m->sent += (size_t)n;
	if (n < 0 && errno == EAGAIN)
		return false;
	/* After a lost response nothing may follow, least of all a goodbye. */
	if (n < 0 || buf_failed(&m->sending))
		shutdown(m->fd, SHUT_RDWR);
	if (m->sending.size > KEPT_BYTES || buf_failed(&m->sending))
		buf_fini(&m->sending);
	m->sending.n = m->sent = 0;
	return true;
}

static bool
has_output(const struct mux *m)
{
	return m->out.n > 0 || buf_failed(&m->out);
}

/*
 * Write until nothing is left, or there is no space.  The mutex is unlocked
 * meanwhile, and the mux may be gone afterwards.
 */
static void
write_out(struct mux *m)
{
	struct muxes *all = m->all;
	struct buf empty;
	bool is_sent;

	m->is_writing = true;
	do {
		if (m->sending.n == 0) {
			empty = m->sending;
			m->sending = m->out;
			m->out = empty;
		}
		mutex_unlock(&all->mutex);
		is_sent = send_pending(m);
		mutex_lock(&all->mutex);
	} while (is_sent && has_output(m));
	m->is_writing = !is_sent;
	if (!is_sent)
		watch_fd(all, EPOLL_CTL_MOD, m->write_fd,
		    once(EPOLLOUT, &m->writable));
	else if (m->has_ended && m->ncalls == 0)
		remove_mux(m);
}

static void
on_writable(struct epoll_handler *w)
{
	struct mux *m = (void *)((char *)w - offsetof(struct mux, writable));
	struct muxes *all = m->all;

	mutex_lock(&all->mutex);
	write_out(m);
	mutex_unlock(&all->mutex);
}

static void
flush_all(struct muxes *all)
{
	struct mux *m = LIST_FIRST(&all->list);

	while (m != NULL) {
		if (m->is_writing || !has_output(m)) {
			m = LIST_NEXT(m, link);
			continue;
		}
		write_out(m);
		m = LIST_FIRST(&all->list);
	}
}

static void
goodbye_if_done(struct mux *m)
{
	if (m->has_ended && m->ncalls == 0)
		fastcgi_add_management(&m->out, MUX_GOODBYE);
}

/*
 * Parse and consume the whole requests of the input.  Returns how many there
 * are; -1: one is malformed.
 */
static int
parse_calls(struct mux *m, struct mux_calls *calls)
{
	struct slice rest = slice(m->input, m->ninput);
	struct mux_call *c;
	size_t size;
	int n = 0;

	for (; (size = records_request_size(rest)) > 0; n++) {
		if ((c = mux_call_new(slice(rest.p, size))) == NULL)
			return -1;
		c->mux = m;
		c->peer = &m->peer;
		STAILQ_INSERT_TAIL(calls, c, link);
		rest = slice_from(rest, size);
	}
	memmove(m->input, rest.p, rest.n);
	explicit_bzero(m->input + rest.n, m->ninput - rest.n);
	m->ninput = rest.n;
	return rest.n < MUX_REQUEST_BYTES ? n : -1;
}

/* False: nothing more will come. */
static bool
read_input(struct mux *m)
{
	ssize_t n = recv(m->fd, m->input + m->ninput,
	    sizeof(m->input) - m->ninput, MSG_DONTWAIT);

	if (n > 0)
		m->ninput += (size_t)n;
	return n > 0 || (n < 0 && errno == EAGAIN);
}

static void
drop_calls(struct mux_calls *calls)
{
	struct mux_call *c;

	while ((c = STAILQ_FIRST(calls)) != NULL) {
		STAILQ_REMOVE_HEAD(calls, link);
		mux_call_free(c);
	}
}

static void
on_readable(struct epoll_handler *w)
{
	struct mux *m = (struct mux *)w;
	struct muxes *all = m->all;
	struct mux_calls calls = STAILQ_HEAD_INITIALIZER(calls);
	int n = read_input(m) ? parse_calls(m, &calls) : -1;
	bool continues;

	mutex_lock(&all->mutex);
	continues = n >= 0 && m->ncalls + (unsigned int)n <= MUX_MAX_CALLS &&
		    m->out.n <= MAX_UNREAD;
	if (continues) {
		m->ncalls += (unsigned int)n;
		STAILQ_CONCAT(&all->queue, &calls);
	} else {
		m->has_ended = true;
		goodbye_if_done(m);
	}
	mutex_unlock(&all->mutex);
	if (continues)
		watch_fd(
		    all, EPOLL_CTL_MOD, m->fd, once(EPOLLIN, &m->readable));
	drop_calls(&calls);
}

static void
on_wakeup(struct epoll_handler *w)
{
	struct muxes *all = (struct muxes *)w;

	mutex_lock(&all->mutex);
	all->is_signalled = false;
	mutex_unlock(&all->mutex);
}

struct muxes *
muxes_new(int epoll)
{
	struct muxes *all = xcalloc(1, sizeof(*all));

	all->wakeup.is_ready = on_wakeup;
	all->epoll = epoll;
	all->wakeup_fd = eventfd(1, EFD_CLOEXEC);
	mutex_init(&all->mutex);
	STAILQ_INIT(&all->queue);
	if (!watch_fd(
		all, EPOLL_CTL_ADD, all->wakeup_fd, once(0, &all->wakeup)))
		muxes_free(&all);
	return all;
}

/* No other thread is left. */
static void
write_last(struct mux *m, int64_t until_ms)
{
	struct pollfd p = {m->fd, POLLOUT, 0};
	int64_t left;

	buf_add_slice(&m->sending, buf_slice(&m->out));
	buf_fail_with(&m->sending, &m->out);
	while (!send_pending(m) && (left = until_ms - clock_mono_ms()) > 0)
		poll(&p, 1, (int)left);
}

void
muxes_free(struct muxes **allp)
{
	struct muxes *all = *allp;
	int64_t until_ms = clock_mono_ms() + DRAIN_MS;
	struct mux *m, *next;

	if (all == NULL)
		return;
	drop_calls(&all->queue);
	for (m = LIST_FIRST(&all->list); m != NULL; m = next) {
		next = LIST_NEXT(m, link);
		write_last(m, until_ms);
		free_mux(m);
	}
	if (all->wakeup_fd >= 0)
		close(all->wakeup_fd);
	mutex_fini(&all->mutex);
	free(all);
	*allp = NULL;
}

bool
muxes_are_wanted(struct slice bytes)
{
	FCGI_Header hello = fastcgi_encode_header(MUX_HELLO, 0, 0);

	return slice_eq(bytes, slice(&hello, sizeof(hello)));
}

/*
 * epoll reports a hang-up though it is not asked to.  So write_fd is watched at
 * first by one that ignores this.
 */
static void
ignore_event(struct epoll_handler *w)
{
	(void)w;
}

static bool
begin_mux(struct muxes *all, struct mux *m)
{
	static struct epoll_handler nobody = {ignore_event};
	FCGI_Header bytes;

	/* epoll may still know it from before it spoke. */
	epoll_ctl(all->epoll, EPOLL_CTL_DEL, m->fd, NULL);
	return !all->is_closing && atomic_load(&all->n) < MAX_MUXES &&
	       recv(m->fd, &bytes, sizeof(bytes), MSG_DONTWAIT) ==
		   sizeof(bytes) &&
	       watch_fd(all, EPOLL_CTL_ADD, m->write_fd, once(0, &nobody)) &&
	       watch_fd(all, EPOLL_CTL_ADD, m->fd, once(EPOLLIN, &m->readable));
}

void
muxes_add(struct muxes *all, int fd)
{
	struct mux *m = xcalloc(1, sizeof(*m));

	m->readable.is_ready = on_readable;
	m->writable.is_ready = on_writable;
	m->all = all;
	m->fd = fd;
	m->peer = front_peer_of(fd);
	m->write_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	mutex_lock(&all->mutex);
	if (begin_mux(all, m)) {
		LIST_INSERT_HEAD(&all->list, m, link);
		atomic_fetch_add(&all->n, 1);
		fastcgi_add_management(&m->out, MUX_HELLO);
		write_out(m);
	} else {
		free_mux(m);
	}
	mutex_unlock(&all->mutex);
}

bool
muxes_has_any(struct muxes *all)
{
	return atomic_load(&all->n) > 0;
}

void
muxes_close(struct muxes *all)
{
	struct mux *m;

	mutex_lock(&all->mutex);
	all->is_closing = true;
	for (m = LIST_FIRST(&all->list); m != NULL; m = LIST_NEXT(m, link))
		shutdown(m->fd, SHUT_RD);
	mutex_unlock(&all->mutex);
}

/* With the mutex locked; the call is yet to be freed. */
static void
end_call(struct mux *m)
{
	m->ncalls--;
	goodbye_if_done(m);
}

static struct mux_call *
pop_call(struct muxes *all)
{
	struct mux_call *c;

	while ((c = STAILQ_FIRST(&all->queue)) != NULL) {
		STAILQ_REMOVE_HEAD(&all->queue, link);
		if (c->mux->out.n < BACKLOG_BYTES)
			break;
		records_add_sent_back(&c->mux->out, c->id);
		end_call(c->mux);
		mux_call_free(c);
	}
	return c;
}

struct mux_call *
muxes_pop(struct muxes *all)
{
	struct mux_call *c;
	bool wakeups;

	if (!muxes_has_any(all))
		return NULL;
	mutex_lock(&all->mutex);
	c = pop_call(all);
	wakeups = !all->is_signalled && !STAILQ_EMPTY(&all->queue);
	all->is_signalled |= wakeups;
	if (c == NULL)
		flush_all(all);
	else
		c->has_more = !STAILQ_EMPTY(&all->queue);
	mutex_unlock(&all->mutex);
	if (wakeups)
		watch_fd(all, EPOLL_CTL_MOD, all->wakeup_fd,
		    once(EPOLLIN, &all->wakeup));
	return c;
}

void
muxes_flush(struct muxes *all)
{
	if (!muxes_has_any(all))
		return;
	mutex_lock(&all->mutex);
	flush_all(all);
	mutex_unlock(&all->mutex);
}

/* While the call queue has calls, whoever finds it empty will flush. */
void
mux_reply(struct mux_call *c, struct answer a, bool is_followed)
{
	struct mux *m = c->mux;
	struct muxes *all = m->all;

	mutex_lock(&all->mutex);
	records_add_answer(&m->out, c->id, a);
	end_call(m);
	if (m->out.n >= FLUSH_BYTES ||
	    (!is_followed && STAILQ_EMPTY(&all->queue)))
		flush_all(all);
	mutex_unlock(&all->mutex);
	mux_call_free(c);
}

void
mux_send_back(struct mux_call *c)
{
	struct muxes *all = c->mux->all;

	mutex_lock(&all->mutex);
	records_add_sent_back(&c->mux->out, c->id);
	end_call(c->mux);
	flush_all(all);
	mutex_unlock(&all->mutex);
	mux_call_free(c);
}
