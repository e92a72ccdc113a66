/*
 * connections - from web servers, each with a request that begins to arrive.
 *
 * New ones come from the listening socket.  One that a web server keeps open
 * (FCGI_KEEP_CONN) stays here between its requests, so that it holds no thread,
 * and so does one that has not said anything yet.  The gateway's multiplexed
 * connections are watched here too, and give calls instead: see mux.h.
 */
#ifndef FCGI_SERVER_FASTCGI_CONNECTIONS_H
#define FCGI_SERVER_FASTCGI_CONNECTIONS_H

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct connections;
struct mux_call;
struct muxes;

/* One on which a web server has begun to speak. */
struct connection {
	int fd;        /* -1: none */
	bool is_whole; /* all of its request has come: no read will wait */
	struct mux_call *call; /* instead of fd */
};

static inline bool
connection_has_request(struct connection c)
{
	return c.fd >= 0 || c.call != NULL;
}

/*
 * A signal that ends a thread's wait for a connection.  It is blocked except
 * while a thread waits: libfcgi takes a read that a signal interrupts for the
 * end.
 */
#define CONNECTIONS_NUDGE SIGUSR2

/*
 * max: how many stay here at a time.  listen_fd stays the caller's, and does
 * not block from now on.  ERR_IO: the log says why.
 */
enum err connections_new(
    struct connections **, int listen_fd, unsigned int max);

/* Closes those that are here.  Accepts NULL inside. */
void connections_free(struct connections **);

/*
 * Take a connection; it is the caller's from now on.  Waits at most ms for one,
 * with -1 for ever.  None: a signal came, or another thread was faster.
 */
struct connection connections_take(struct connections *, int ms);

/*
 * Keep a connection here until something is said on it.  It is closed when
 * there is no room for it.
 */
void connections_keep(struct connections *, int fd);

/*
 * For the last thread, when the worker stops: take a connection; none is
 * accepted or kept any more.  Those that were accepted and on which nothing has
 * been said yet are waited for until until_ms, in clock_mono_ms(), since their
 * web servers will ask nobody else.
 */
struct connection connections_last(struct connections *, int64_t until_ms);

/* They live as long as the connections. */
struct muxes *connections_muxes(struct connections *);

/* Whether there is one to take.  That may have changed when this returns. */
bool connections_wait(const struct connections *);

#endif
