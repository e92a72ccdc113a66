#include "config.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gateway/gateway.h"
#include "gateway/listen_socket.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/systemd.h"

#define BACKLOG    4096
#define RELEASE_MS 5000 /* for systemd to close a socket that was dropped */
#define RETRY_MS   10

struct port_socket {
	int inherited;         /* a descriptor, or -1 */
	int64_t bind_until_ms; /* a dropped socket may hold the port so long */
};

/* The name of a socket in the store, where colons are not allowed. */
static void
print_store_name(char out[ENDPOINT_TEXT_SIZE], const struct endpoint *at)
{
	char *colon;

	endpoint_print(out, at);
	while ((colon = strchr(out, ':')) != NULL)
		*colon = '_';
}

static void
add_to_store(int fd, const struct endpoint *at)
{
	char name[ENDPOINT_TEXT_SIZE];
	int error;

	print_store_name(name, at);
	if ((error = systemd_store_fd(fd, name)) != 0)
		log_warn("listen",
		    "systemd cannot keep port %u open during a restart: %s",
		    at->port, strerror(error));
}

static void
drop_inherited(int fd, const struct endpoint *at)
{
	char text[ENDPOINT_TEXT_SIZE];

	close(fd);
	print_store_name(text, at);
	systemd_notify("FDSTOREREMOVE=1\nFDNAME=%s", text);
	endpoint_print(text, at);
	log_info("listen",
	    "closed the inherited socket %s, which no option names", text);
}

static bool
has_option(int fd, int option, int expected)
{
	int value = 0;
	socklen_t size = sizeof(value);

	return getsockopt(fd, SOL_SOCKET, option, &value, &size) == 0 &&
	       value == expected;
}

/* False: it is not a listening TCP socket. */
static bool
get_endpoint(int fd, struct endpoint *at)
{
	struct sockaddr_storage s = {0};
	socklen_t size = sizeof(s);

	if (!has_option(fd, SO_TYPE, SOCK_STREAM) ||
	    !has_option(fd, SO_ACCEPTCONN, 1) ||
	    getsockname(fd, (struct sockaddr *)&s, &size) != 0 ||
	    (s.ss_family != AF_INET && s.ss_family != AF_INET6))
		return false;
	*at = endpoint_of(&s);
	return true;
}

static bool
is_same(const struct endpoint *a, const struct endpoint *b)
{
	return a->port == b->port &&
	       memcmp(a->address.b, b->address.b, sizeof(a->address.b)) == 0;
}

/* Give it to the port that has its address, or drop it. */
static void
assign_inherited(int fd, const struct options *o, struct port_socket *sockets)
{
	struct endpoint at;
	size_t i;

	if (!get_endpoint(fd, &at)) {
		log_warn("listen",
		    "inherited descriptor %d is not a listening TCP socket",
		    fd);
		return;
	}
	for (i = 0; i < o->nports; i++)
		if (sockets[i].inherited < 0 && is_same(&o->ports[i].at, &at)) {
			sockets[i].inherited = fd;
			return;
		}
	drop_inherited(fd, &at);
	for (i = 0; i < o->nports; i++)
		if (o->ports[i].at.port == at.port)
			sockets[i].bind_until_ms = clock_mono_ms() + RELEASE_MS;
}

/* Returns a listening socket, or an error of libuv. */
static int
bind_socket(const struct endpoint *at)
{
	const struct sockaddr_storage s = endpoint_socket_address(at);
	const int on = 1, off = 0;
	int fd = socket(s.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0), error;

	if (fd < 0)
		return uv_translate_sys_error(errno);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (s.ss_family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
	if (bind(fd, (const struct sockaddr *)&s, sizeof(s)) == 0 &&
	    listen(fd, BACKLOG) == 0)
		return fd;
	error = uv_translate_sys_error(errno);
	close(fd);
	return error;
}

/* Returns 0, or an error of libuv. */
static int
start_listener(uv_tcp_t *listener, const struct endpoint *at,
    const struct port_socket *s, uv_connection_cb on_connection)
{
	int fd = s->inherited, error;

	if (fd < 0) {
		while ((fd = bind_socket(at)) == UV_EADDRINUSE &&
		       clock_mono_ms() < s->bind_until_ms)
			clock_sleep_ms(RETRY_MS);
		if (fd < 0)
			return fd;
		add_to_store(fd, at);
	}
	if ((error = uv_tcp_open(listener, fd)) != 0) {
		close(fd);
		return error;
	}
	return uv_listen((uv_stream_t *)listener, BACKLOG, on_connection);
}

static void
log_result(const struct port *port, int error)
{
	const char *topic = port->is_tcp ? "tcp" : "listen";
	char where[ENDPOINT_TEXT_SIZE];

	endpoint_print(where, &port->at);
	if (error == 0)
		log_info(topic, "address=%s", where);
	else if (port->is_optional)
		log_warn(topic,
		    "address=%s error=\"%s\"; the TCP protocol is disabled; "
		    "use --tcp to choose another address",
		    where, uv_strerror(error));
	else
		log_error(topic, "address=%s error=\"%s\"", where,
		    uv_strerror(error));
}

bool
listen_socket_open_all(struct gateway *g, uv_connection_cb on_connection)
{
	const struct options *o = g->options;
	struct port_socket *sockets = xcalloc(o->nports, sizeof(*sockets));
	int count = systemd_take_fds(), n, error;
	bool ok = true;
	size_t i;

	for (i = 0; i < o->nports; i++)
		sockets[i].inherited = -1;
	for (n = 0; n < count; n++)
		assign_inherited(SYSTEMD_FIRST_FD + n, o, sockets);
	for (i = 0; i < o->nports && ok; i++) {
		uv_tcp_init(&g->loop, &g->listeners[i]);
		g->listeners[i].data = g;
		error = start_listener(&g->listeners[i], &o->ports[i].at,
		    &sockets[i], on_connection);
		log_result(&o->ports[i], error);
		ok = error == 0 || o->ports[i].is_optional;
	}
	free(sockets);
	if (ok)
		systemd_notify("READY=1");
	return ok;
}
