#include "config.h"

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <unistd.h>

#include "launcher/arena.h"
#include "launcher/network.h"

struct socket_address {
	struct sockaddr_storage bytes;
	socklen_t size;
};

static bool
look_up_host(struct socket_address *out, const char *host, int port, int flags)
{
	const struct addrinfo hints = {.ai_flags = flags | AI_NUMERICSERV,
	    .ai_family = strchr(host, ':') != NULL ? AF_INET6 : AF_INET,
	    .ai_socktype = SOCK_STREAM};
	struct addrinfo *found;
	char service[12];

	snprintf(service, sizeof(service), "%d", port);
	if (getaddrinfo(host, service, &hints, &found) != 0)
		return false;
	memcpy(&out->bytes, found->ai_addr, found->ai_addrlen);
	out->size = found->ai_addrlen;
	freeaddrinfo(found);
	return true;
}

static const char *
numeric_host(const struct sockaddr *address)
{
	socklen_t size = address->sa_family == AF_INET
			     ? sizeof(struct sockaddr_in)
			     : sizeof(struct sockaddr_in6);
	char text[NI_MAXHOST];

	if (getnameinfo(address, size, text, sizeof(text), NULL, 0,
		NI_NUMERICHOST) != 0)
		return NULL;
	return arena_printf("%s", text);
}

/* A container without a network may not know even localhost. */
const char *
network_resolve(const char *host)
{
	struct socket_address at;

	if (strcmp(host, "localhost") == 0)
		return "127.0.0.1";
	return look_up_host(&at, host, 0, 0)
		   ? numeric_host((struct sockaddr *)&at.bytes)
		   : NULL;
}

bool
network_is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}

bool
network_is_wildcard(const char *address)
{
	return strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

static const char *
first_of_family(const struct ifaddrs *i, int family)
{
	const char *address;

	for (; i != NULL; i = i->ifa_next) {
		if (i->ifa_addr == NULL || i->ifa_addr->sa_family != family ||
		    (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
			continue;
		address = numeric_host(i->ifa_addr);
		if (address != NULL && strncmp(address, "fe80:", 5) != 0 &&
		    strncmp(address, "169.254.", 8) != 0)
			return address;
	}
	return NULL;
}

const char *
network_own_address(void)
{
	const char *address = NULL;
	struct ifaddrs *all;

	if (getifaddrs(&all) == 0) {
		if ((address = first_of_family(all, AF_INET)) == NULL)
			address = first_of_family(all, AF_INET6);
		freeifaddrs(all);
	}
	return address != NULL ? address : "127.0.0.1";
}

const char *
network_join(const char *host, int port)
{
	return arena_printf(
	    *host != '[' && strchr(host, ':') != NULL ? "[%s]:%d" : "%s:%d",
	    host, port);
}

/* -1: errno says why. */
static int
socket_for(struct socket_address *at, const char *address, int port)
{
	if (look_up_host(at, address, port, AI_NUMERICHOST))
		return socket(
		    at->bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	errno = EINVAL;
	return -1;
}

int
network_try_bind(const char *address, int port)
{
	struct socket_address at;
	int on = 1, error = 0, fd = socket_for(&at, address, port);

	if (fd < 0)
		return errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(fd, (struct sockaddr *)&at.bytes, at.size) != 0)
		error = errno;
	close(fd);
	return error;
}

/* With SO_REUSEADDR, two sockets could get the same port before they listen. */
int
network_listen_anywhere(const char *address, int *port)
{
	struct socket_address at;
	struct sockaddr *name = (struct sockaddr *)&at.bytes;
	const int off = 0, fd = socket_for(&at, address, 0);
	char service[NI_MAXSERV];

	if (fd < 0)
		return -1;
	if (name->sa_family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
	if (bind(fd, name, at.size) != 0 || listen(fd, SOMAXCONN) != 0 ||
	    getsockname(fd, name, &at.size) != 0 ||
	    getnameinfo(name, at.size, NULL, 0, service, sizeof(service),
		NI_NUMERICSERV) != 0) {
		close(fd);
		return -1;
	}
	*port = (int)strtol(service, NULL, 10);
	return fd;
}

bool
network_is_open(const char *address, int port)
{
	const struct timeval timeout = {.tv_sec = 1};
	struct socket_address at;
	int fd = socket_for(&at, address, port);
	bool is_open;

	if (fd < 0)
		return false;
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
	is_open = connect(fd, (struct sockaddr *)&at.bytes, at.size) == 0;
	close(fd);
	return is_open;
}
