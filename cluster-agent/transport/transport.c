#include "config.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "cluster-agent/transport/tls.h"
#include "cluster-agent/transport/transport.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/config/text.h"
#include "lib/files/data_folder.h"
#include "lib/logging/log.h"
#include "lib/net/node_socket.h"
#include "lib/thread.h"
#include "store/process/ipc/agent_link.h"
#include "store/process/ipc/control.h"
#include "store/process/ipc/forward_msg.h"

#define HELLO           "rill cluster 1"
#define HELLO_MS        3000 /* for a stranger to prove that it is none */
#define MAX_STRANGERS   64   /* connections that have not done so yet */
#define MAX_CONNECTIONS 2048
#define SILENT_MS       2000 /* then unacknowledged bytes end a connection */
#define KEEPALIVE_S     2
#define WANTED_MS       50  /* between two calls of is_wanted */
#define ACCEPT_PAUSE_MS 100 /* when descriptors or memory are out */
#define MAX_OWN         8   /* addresses of this node's name */

struct acceptor {
	struct listener listener;
	int fd;
	bool is_local;
	atomic_uint connections, strangers;
};

struct accepted {
	struct acceptor *acceptor;
	struct channel channel;
	struct peer_address from;
};

size_t
transport_resolve(
    const char *text, struct peer_address *out, size_t max, bool may_block)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
	    .ai_flags = AI_NUMERICSERV | (may_block ? 0 : AI_NUMERICHOST)};
	struct addrinfo *found = NULL, *a;
	struct slice host;
	uint16_t port;
	size_t n = 0;
	char *name;

	if (!conf_text_is_address(text, &host, &port))
		return 0;
	name = xstrndup(host.p, host.n);
	if (getaddrinfo(name, strrchr(text, ':') + 1, &hints, &found) == 0) {
		for (a = found; a != NULL && n < max; a = a->ai_next) {
			memcpy(&out[n].socket, a->ai_addr, a->ai_addrlen);
			out[n++].len = a->ai_addrlen;
		}
		freeaddrinfo(found);
	}
	free(name);
	return n;
}

void
transport_print(char out[TRANSPORT_TEXT_SIZE], const struct peer_address *a)
{
	char host[64] = "", port[8] = "";

	getnameinfo((const struct sockaddr *)&a->socket, a->len, host,
	    sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);
	snprintf(out, TRANSPORT_TEXT_SIZE,
	    a->socket.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}

static void
set_option(int fd, int level, int name, int value)
{
	setsockopt(fd, level, name, &value, sizeof(value));
}

static void
tune_socket(int fd)
{
	set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
	set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
	set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_S);
	set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_S);
}

/* Returns as greet_peer(). */
static const char *
await_hello(struct channel *c, int64_t deadline)
{
	struct frame f;
	enum err e;

	c->max_bytes = sizeof(HELLO);
	e = channel_receive(c, &f, deadline);
	c->max_bytes = FORWARD_MSG_MAX;
	if (e == ERR_OK && f.kind == FRAME_HELLO && slice_is(f.bytes, HELLO))
		return NULL;
	return e == ERR_OK || e == ERR_TOO_LARGE ? "it did not greet as one"
						 : "";
}

/* Returns NULL, or why the other side is not a node of this cluster; that is
 * empty if it only fell silent or hung up. */
static const char *
greet_peer(struct channel *c, struct tls *tls, bool is_server, int64_t deadline)
{
	const struct frame hello = {FRAME_HELLO, slice_str(HELLO)};
	const char *why =
	    tls == NULL ? NULL : tls_handshake(tls, c, is_server, deadline);

	if (why != NULL ||
	    (is_server && (why = await_hello(c, deadline)) != NULL))
		return why;
	if (channel_send(c, hello, deadline) != ERR_OK)
		return "";
	return is_server ? NULL : await_hello(c, deadline);
}

static void
log_stranger(const struct peer_address *a, const char *why)
{
	static struct log_burst burst = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "cluster",
	    .what = "refused connections",
	    .period_ms = 30000,
	    .most = 4};
	char text[TRANSPORT_TEXT_SIZE];

	if (why[0] == '\0' || !log_burst_admit(&burst, clock_mono_ms()))
		return;
	transport_print(text, a);
	log_warn("cluster",
	    "%s is not accepted as a node: %s; all nodes need Rill 0.4 or "
	    "later, and the same secret or CA",
	    text, why);
}

static bool
connect_by(struct channel *c, const struct dial *d)
{
	const struct peer_address *a = &d->to;
	socklen_t len = sizeof(int);
	int error = 0;

	if (connect(c->fd, (const struct sockaddr *)&a->socket, a->len) == 0)
		return true;
	if (errno != EINPROGRESS)
		return false;
	while (channel_await(c, POLLOUT,
		   MIN(d->deadline, clock_mono_ms() + WANTED_MS)) != ERR_OK)
		if (clock_mono_ms() >= d->deadline ||
		    (d->is_wanted != NULL && !d->is_wanted(d)))
			return false;
	return getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 &&
	       error == 0;
}

enum err
transport_dial(struct channel *c, const struct dial *d)
{
	const struct peer_address *a = &d->to;
	const int64_t began = clock_mono_ms(), deadline = d->deadline;
	const char *why = NULL;

	*c = (struct channel){
	    .fd = socket(a->socket.ss_family,
		SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
	if (c->fd < 0)
		return ERR_UNAVAILABLE;
	tune_socket(c->fd);
	/* Or this socket's port could keep a restarting agent from its own. */
	set_option(c->fd, SOL_SOCKET, SO_REUSEADDR, 1);
	set_option(c->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, SILENT_MS);
	if (connect_by(c, d) &&
	    (why = greet_peer(c, d->tls, false, deadline)) == NULL) {
		/* On a long link, a lost packet takes longer to repeat. */
		set_option(c->fd, IPPROTO_TCP, TCP_USER_TIMEOUT,
		    SILENT_MS + (int)(clock_mono_ms() - began));
		return ERR_OK;
	}
	channel_close(c);
	if (why == NULL || clock_mono_ms() >= deadline)
		return ERR_UNAVAILABLE;
	log_stranger(a, why);
	return ERR_DENIED;
}

bool
transport_spawn(const char *name, void *(*run)(void *), void *arg)
{
	pthread_t thread;

	return thread_create(&thread, name, run, arg) == 0 &&
	       pthread_detach(thread) == 0;
}

static void
end_connection(struct accepted *c)
{
	atomic_fetch_sub(&c->acceptor->connections, 1);
	channel_close(&c->channel);
	free(c);
}

static void *
serve_connection(void *arg)
{
	struct accepted *c = arg;
	struct acceptor *a = c->acceptor;
	const char *why = NULL;

	if (!a->is_local) {
		tune_socket(c->channel.fd);
		why = greet_peer(&c->channel, a->listener.tls, true,
		    clock_mono_ms() + HELLO_MS);
		atomic_fetch_sub(&a->strangers, 1);
	}
	if (why == NULL)
		a->listener.serve(a->listener.arg, &c->channel);
	else
		log_stranger(&c->from, why);
	end_connection(c);
	return NULL;
}

static void
admit_connection(struct acceptor *a, struct accepted *c)
{
	const unsigned int stranger = a->is_local ? 0 : 1;

	c->acceptor = a;
	c->channel.max_bytes = FORWARD_MSG_MAX;
	atomic_fetch_add(&a->connections, 1);
	atomic_fetch_add(&a->strangers, stranger);
	if (a->connections <= MAX_CONNECTIONS &&
	    a->strangers <= MAX_STRANGERS &&
	    transport_spawn("peer-serve", serve_connection, c))
		return;
	atomic_fetch_sub(&a->strangers, stranger);
	end_connection(c);
}

static void *
accept_loop(void *arg)
{
	struct acceptor *a = arg;
	struct accepted *c;

	for (;;) {
		c = xcalloc(1, sizeof(*c));
		c->from.len = sizeof(c->from.socket);
		c->channel.fd =
		    accept4(a->fd, (struct sockaddr *)&c->from.socket,
			&c->from.len, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (c->channel.fd >= 0) {
			admit_connection(a, c);
		} else {
			free(c);
			clock_sleep_ms(ACCEPT_PAUSE_MS);
		}
	}
	return NULL;
}

/* fd is a listening socket, or minus an errno. */
static enum err
start_acceptor(struct listener l, int fd, bool is_local, const char *where)
{
	struct acceptor *a;

	if (fd < 0) {
		log_error(
		    "cluster", "cannot listen at %s: %s", where, strerror(-fd));
		return ERR_IO;
	}
	a = xcalloc(1, sizeof(*a));
	a->listener = l;
	a->fd = fd;
	a->is_local = is_local;
	if (transport_spawn("peer-accept", accept_loop, a))
		return ERR_OK;
	log_error("cluster", "cannot start a thread");
	free(a);
	return ERR_IO;
}

/* A descriptor, or minus the errno. */
static int
listen_at(const struct peer_address *a)
{
	int fd = socket(a->socket.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int error;

	if (fd < 0)
		return -errno;
	set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
	if (a->socket.ss_family == AF_INET6)
		set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (bind(fd, (const struct sockaddr *)&a->socket, a->len) == 0 &&
	    listen(fd, SOMAXCONN) == 0)
		return fd;
	error = errno;
	close(fd);
	return -error;
}

enum err
transport_listen(struct listener l, const char *address)
{
	struct peer_address own[MAX_OWN];
	size_t i, n = transport_resolve(address, own, MAX_OWN, true);
	int fd = -EADDRNOTAVAIL;

	for (i = 0; i < n && fd < 0 && fd != -EADDRINUSE; i++)
		fd = listen_at(&own[i]);
	return start_acceptor(l, fd, false, address);
}

enum err
transport_listen_locally(struct listener l, const char *dir)
{
	return start_acceptor(l,
	    node_socket_listen(dir, DATA_CLUSTER_SOCKET, 0), true,
	    DATA_CLUSTER_SOCKET);
}
