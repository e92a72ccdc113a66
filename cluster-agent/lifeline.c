#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster-agent/lifeline.h"

/* A socket's own end, or its other; the port is 0 if it has no such end. */
static struct pulse_end
end_of(int fd, bool own)
{
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} a;
	struct pulse_end end = {.port = 0};
	socklen_t n = sizeof(a);

	if ((own ? getsockname(fd, &a.any, &n) : getpeername(fd, &a.any, &n)) !=
	    0)
		return end;
	if (a.any.sa_family == AF_INET) {
		memcpy(end.address, &a.v4.sin_addr, sizeof(a.v4.sin_addr));
		end.port = ntohs(a.v4.sin_port);
	} else if (a.any.sa_family == AF_INET6) {
		memcpy(end.address, &a.v6.sin6_addr, sizeof(a.v6.sin6_addr));
		end.port = ntohs(a.v6.sin6_port);
	}
	return end;
}

static bool
is_same(struct pulse_end a, const struct pulse_end *b)
{
	return a.port == b->port &&
	       memcmp(a.address, b->address, sizeof(a.address)) == 0;
}

/* A TCP_* of <netinet/tcp.h>. */
static int
state_of(const struct lifeline *l)
{
	struct tcp_info info;
	socklen_t n = sizeof(info);

	if (l->master.port == 0 ||
	    getsockopt(l->fd, IPPROTO_TCP, TCP_INFO, &info, &n) != 0)
		return TCP_CLOSE;
	return info.tcpi_state;
}

/* With a reset, which the other end does not take for a death. */
static void
drop(struct lifeline *l)
{
	const struct linger reset = {.l_onoff = 1, .l_linger = 0};

	if (l->master.port == 0)
		return;
	if (setsockopt(l->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) ==
	    0)
		close(l->fd);
	*l = (struct lifeline){.fd = 0};
}

static void
dial(struct lifeline *l, const struct addrinfo *ai)
{
	const int on = 1;
	int fd = socket(
	    ai->ai_family, ai->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0)
		return;
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
	if (connect(fd, ai->ai_addr, ai->ai_addrlen) == 0 ||
	    errno == EINPROGRESS)
		*l = (struct lifeline){.fd = fd, .master = end_of(fd, true)};
	if (l->master.port == 0)
		close(fd);
}

void
lifeline_hold(struct lifeline *l, const struct conf_node *n)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
	int state = state_of(l);
	char service[8];

	if (state == TCP_ESTABLISHED || state == TCP_SYN_SENT)
		return;
	drop(l);
	snprintf(service, sizeof(service), "%u", n->port);
	if (getaddrinfo(n->host, service, &hints, &list) != 0)
		return;
	dial(l, list);
	freeaddrinfo(list);
}

/*
 * The library closes its descriptor when the FIN comes, so the line is watched
 * through a copy.  That is looked at again: the number may have been reused.
 */
void
lifeline_watch(struct lifeline *l, const struct pulse_end *from, uint16_t port)
{
	int fd, copy;

	if (is_same(l->master, from))
		return;
	drop(l);
	for (fd = 0; from->port != 0 && fd < FD_SETSIZE; fd++) {
		if (!is_same(end_of(fd, false), from) ||
		    (copy = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0)
			continue;
		if (is_same(end_of(copy, false), from) &&
		    end_of(copy, true).port == port) {
			*l = (struct lifeline){.fd = copy, .master = *from};
			return;
		}
		close(copy);
	}
}

bool
lifeline_has_ended(struct lifeline *l)
{
	if (state_of(l) != TCP_CLOSE_WAIT)
		return false;
	drop(l);
	return true;
}
