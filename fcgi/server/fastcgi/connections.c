#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fcgi/server/fastcgi/connections.h"
#include "fcgi/server/fastcgi/mux.h"
#include "fcgi/server/fastcgi/records.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/process/ipc/reset_gate.h"

#define ACCEPT_FAILED_MS 10

/* Connections that are accepted in a row while others may be waiting. */
#define ACCEPTS_IN_A_ROW 8

/* For the first bytes on a new connection while room to keep it is scarce. */
#define FIRST_BYTES_MS 100

#define LOOKED_AT 4096 /* bytes of a request; most are shorter */

static const struct connection none = {.fd = -1};

struct kept {
	struct epoll_handler watcher; /* without a function */
	int fd;
	bool is_new; /* nothing has been said there yet */
	struct kept *previous, *next;
};

struct connections {
	int listen_fd, epoll;
	unsigned int max;
	atomic_uint n, nnew;
	atomic_int accepts_left; /* before epoll is asked again */
	atomic_bool closing;
	sigset_t blocked; /* while a connection is waited for */
	pthread_mutex_t mutex;
	struct kept *first;
	struct muxes *muxes;
};

/*
 * Have epoll tell of fd, once: it must be watched again after that.  kept is
 * NULL for the listening socket.
 */
static int
watch_fd(struct connections *c, int how, int fd, struct kept *kept)
{
	struct epoll_event e = {.events = EPOLLIN | EPOLLONESHOT};

	e.data.ptr = kept;
	return epoll_ctl(c->epoll, how, fd, &e);
}

/*
 * libfcgi would compare a client's address with FCGI_WEB_SERVER_ADDRS when it
 * accepts; this does not, so with that set it must not listen on TCP.
 */
static bool
may_listen(int fd)
{
	struct sockaddr_storage a = {0};
	socklen_t n = sizeof(a);

	if (getenv("FCGI_WEB_SERVER_ADDRS") == NULL ||
	    getsockname(fd, (struct sockaddr *)&a, &n) != 0 ||
	    a.ss_family == AF_UNIX)
		return true;
	log_error("worker",
	    "FCGI_WEB_SERVER_ADDRS is not supported: listen on a "
	    "Unix socket, or restrict access with a firewall");
	return false;
}

static bool
prepare_to_listen(struct connections *c)
{
	int on = 1;

	/* Accepted ones inherit it; a Unix socket knows no delay. */
	setsockopt(c->listen_fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (fcntl(c->listen_fd, F_SETFL, O_NONBLOCK) == 0 &&
	    (c->epoll = epoll_create1(EPOLL_CLOEXEC)) >= 0 &&
	    (c->muxes = muxes_new(c->epoll)) != NULL &&
	    watch_fd(c, EPOLL_CTL_ADD, c->listen_fd, NULL) == 0)
		return true;
	log_error("worker", "listening: %s", strerror(errno));
	return false;
}

enum err
connections_new(struct connections **out, int listen_fd, unsigned int max)
{
	struct connections *c = xcalloc(1, sizeof(*c));

	c->listen_fd = listen_fd;
	c->epoll = -1;
	c->max = max;
	pthread_sigmask(SIG_SETMASK, NULL, &c->blocked);
	sigdelset(&c->blocked, CONNECTIONS_NUDGE);
	pthread_mutex_init(&c->mutex, NULL);
	if (!may_listen(listen_fd) || !prepare_to_listen(c)) {
		connections_free(&c);
		return ERR_IO;
	}
	*out = c;
	return ERR_OK;
}

void
connections_free(struct connections **cp)
{
	struct connections *c = *cp;
	struct kept *k;

	if (c == NULL)
		return;
	while ((k = c->first) != NULL) {
		c->first = k->next;
		close(k->fd);
		free(k);
	}
	muxes_free(&c->muxes);
	if (c->epoll >= 0)
		close(c->epoll);
	pthread_mutex_destroy(&c->mutex);
	free(c);
	*cp = NULL;
}

static void
link_in(struct connections *c, struct kept *k)
{
	pthread_mutex_lock(&c->mutex);
	if ((k->next = c->first) != NULL)
		k->next->previous = k;
	c->first = k;
	pthread_mutex_unlock(&c->mutex);
}

static void
drop_kept(struct connections *c, struct kept *k)
{
	pthread_mutex_lock(&c->mutex);
	if (k->next != NULL)
		k->next->previous = k->previous;
	*(k->previous != NULL ? &k->previous->next : &c->first) = k->next;
	pthread_mutex_unlock(&c->mutex);
	atomic_fetch_sub(&c->n, 1);
	atomic_fetch_sub(&c->nnew, k->is_new);
	free(k);
}

static void
keep_fd(struct connections *c, int fd, bool is_new)
{
	struct kept *k;

	if (atomic_fetch_add(&c->n, 1) >= c->max) {
		atomic_fetch_sub(&c->n, 1);
		close(fd);
		return;
	}
	atomic_fetch_add(&c->nnew, is_new);
	k = xcalloc(1, sizeof(*k));
	*k = (struct kept){.fd = fd, .is_new = is_new};
	link_in(c, k);
	/*
	 * One that was here before, epoll still knows.  Another thread may have
	 * it at once.
	 */
	if (watch_fd(c, EPOLL_CTL_MOD, fd, k) != 0 &&
	    watch_fd(c, EPOLL_CTL_ADD, fd, k) != 0) {
		drop_kept(c, k);
		close(fd);
	}
}

void
connections_keep(struct connections *c, int fd)
{
	if (atomic_load(&c->closing))
		close(fd);
	else
		keep_fd(c, fd, false);
}

static int
accept_one(struct connections *c)
{
	int fd = reset_gate_accept(c->listen_fd);

	if (fd < 0 && errno != EAGAIN && errno != EINTR &&
	    errno != ECONNABORTED)
		/* No descriptor left for now, or the worker is leaving. */
		clock_sleep_ms(ACCEPT_FAILED_MS);
	return fd;
}

/*
 * Take what epoll told of: a kept connection, or a new one if w is NULL.  -1:
 * none, but there may be calls now.
 */
static int
take_told(struct connections *c, struct epoll_handler *w)
{
	struct kept *k = (struct kept *)w;
	int fd;

	if (w != NULL && w->is_ready != NULL) {
		w->is_ready(w);
		return -1;
	}
	if (k == NULL) {
		fd = accept_one(c);
		atomic_store(&c->accepts_left, ACCEPTS_IN_A_ROW);
		watch_fd(c, EPOLL_CTL_MOD, c->listen_fd, NULL);
		return fd;
	}
	fd = k->fd;
	drop_kept(c, k);
	return fd;
}

/* If nothing was said there yet, the connection is kept, and none returned. */
static struct connection
leave_silent(struct connections *c, int fd)
{
	char said[LOOKED_AT];
	ssize_t n = recv(fd, said, sizeof(said), MSG_PEEK | MSG_DONTWAIT);
	struct connection spoken = {.fd = fd};

	if (n > 0 && muxes_are_wanted(slice(said, (size_t)n))) {
		reset_gate_settle(fd);
		muxes_add(c->muxes, fd);
		return none;
	}
	if (n > 0) {
		spoken.is_whole =
		    records_request_size(slice(said, (size_t)n)) > 0;
		explicit_bzero(said, (size_t)n); /* there may be a password */
		return spoken;
	}
	if (n < 0 && errno == EAGAIN) {
		keep_fd(c, fd, true);
	} else {
		reset_gate_settle(fd);
		close(fd);
	}
	return none;
}

static struct connection
take_call(struct connections *c)
{
	return (struct connection){-1, true, muxes_pop(c->muxes)};
}

static struct connection
take_request(struct connections *c, int fd)
{
	if (fd < 0)
		return take_call(c);
	if (atomic_load(&c->n) >= c->max - c->max / 4)
		poll(&(struct pollfd){fd, POLLIN, 0}, 1, FIRST_BYTES_MS);
	return leave_silent(c, fd);
}

/*
 * Accepting without asking epoll saves two system calls, but leaves the other
 * connections waiting.  -1: there is none, or it is their turn.
 */
static int
accept_at_once(struct connections *c)
{
	int fd;

	if (atomic_load(&c->n) == 0 && !muxes_has_any(c->muxes))
		return accept_one(c);
	if (atomic_load(&c->accepts_left) <= 0)
		return -1;
	atomic_fetch_sub(&c->accepts_left, 1);
	if ((fd = accept_one(c)) < 0)
		atomic_store(&c->accepts_left, 0);
	return fd;
}

struct connection
connections_take(struct connections *c, int ms)
{
	struct connection next = take_call(c);
	struct epoll_event e;
	int fd;

	if (next.call != NULL)
		return next;
	fd = accept_at_once(c);
	if (fd < 0 && epoll_pwait(c->epoll, &e, 1, ms, &c->blocked) == 1)
		fd = take_told(c, e.data.ptr);
	return take_request(c, fd);
}

struct connection
connections_last(struct connections *c, int64_t until_ms)
{
	struct connection last = take_call(c);
	struct epoll_event e;
	int64_t left;
	int ms;

	atomic_store(&c->closing, true);
	epoll_ctl(c->epoll, EPOLL_CTL_DEL, c->listen_fd, NULL);
	while (!connection_has_request(last)) {
		left = until_ms - clock_mono_ms();
		ms = atomic_load(&c->nnew) > 0 && left > 0 ? (int)left : 0;
		if (epoll_wait(c->epoll, &e, 1, ms) == 1)
			last = take_request(c, take_told(c, e.data.ptr));
		else if (ms == 0)
			break;
	}
	return last;
}

struct muxes *
connections_muxes(struct connections *c)
{
	return c->muxes;
}

bool
connections_wait(const struct connections *c)
{
	struct pollfd p = {c->epoll, POLLIN, 0};

	return poll(&p, 1, 0) > 0;
}
