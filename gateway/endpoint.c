#include "config.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netinet/in.h>
#include <stdio.h>

#include "gateway/endpoint.h"

static const unsigned char mapped[12] = {
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

bool
endpoint_is_ipv4(const struct endpoint *e)
{
	return memcmp(e->address.b, mapped, sizeof(mapped)) == 0;
}

bool
endpoint_read(struct endpoint *e, const char *text)
{
	const char *colon = strrchr(text, ':');
	uint32_t port = 0;
	const char *p;

	if (colon == NULL || strlen(colon + 1) > 5 ||
	    (colon > text && text[0] != '[' &&
		memchr(text, ':', (size_t)(colon - text)) != NULL))
		return false;
	for (p = colon + 1; *p >= '0' && *p <= '9'; p++)
		port = port * 10 + (uint32_t)(*p - '0');
	e->port = (uint16_t)port;
	return *p == '\0' && port > 0 && port <= UINT16_MAX &&
	       address_parse(&e->address, slice(text, (size_t)(colon - text)));
}

void
endpoint_print(char out[ENDPOINT_TEXT_SIZE], const struct endpoint *e)
{
	char address[ADDRESS_TEXT_SIZE];

	address_print(address, &e->address);
	snprintf(out, ENDPOINT_TEXT_SIZE,
	    endpoint_is_ipv4(e) ? "%s:%u" : "[%s]:%u", address, e->port);
}

bool
endpoint_is_loopback(const struct endpoint *e)
{
	static const struct in6_addr loopback = IN6ADDR_LOOPBACK_INIT;

	return endpoint_is_ipv4(e)
		   ? e->address.b[sizeof(mapped)] == IN_LOOPBACKNET
		   : memcmp(e->address.b, &loopback, sizeof(loopback)) == 0;
}

bool
network_read(struct network *net, struct slice text)
{
	bool has_length = slice_find(text, '/') < text.n;
	struct slice address = slice_take(&text, '/');
	unsigned int bits = 0, all = 8 * sizeof(net->address.b);
	size_t i;

	for (i = 0; i < text.n && i < 3 && isdigit((unsigned char)text.p[i]);
	     i++)
		bits = bits * 10 + (unsigned int)(text.p[i] - '0');
	if (slice_find(address, ':') == address.n)
		bits += 8 * sizeof(mapped);
	net->bits = has_length ? bits : all;
	return i == text.n && has_length == (i > 0) && net->bits <= all &&
	       address_parse(&net->address, address);
}

bool
network_has(const struct network *net, const struct address *a)
{
	unsigned int whole = net->bits / 8, rest = net->bits % 8;

	return memcmp(net->address.b, a->b, whole) == 0 &&
	       (rest == 0 ||
		   (net->address.b[whole] ^ a->b[whole]) >> (8 - rest) == 0);
}

struct endpoint
endpoint_of(const struct sockaddr_storage *s)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)s;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)s;
	struct endpoint e = {0};

	if (s->ss_family == AF_INET) {
		memcpy(e.address.b, mapped, sizeof(mapped));
		memcpy(e.address.b + sizeof(mapped), &v4->sin_addr,
		    sizeof(v4->sin_addr));
		e.port = ntohs(v4->sin_port);
	} else if (s->ss_family == AF_INET6) {
		memcpy(e.address.b, &v6->sin6_addr, sizeof(e.address.b));
		e.port = ntohs(v6->sin6_port);
	}
	return e;
}

struct sockaddr_storage
endpoint_socket_address(const struct endpoint *e)
{
	struct sockaddr_storage s = {0};
	struct sockaddr_in *v4 = (struct sockaddr_in *)&s;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)&s;

	if (endpoint_is_ipv4(e)) {
		v4->sin_family = AF_INET;
		v4->sin_port = htons(e->port);
		memcpy(&v4->sin_addr, e->address.b + sizeof(mapped),
		    sizeof(v4->sin_addr));
	} else {
		v6->sin6_family = AF_INET6;
		v6->sin6_port = htons(e->port);
		memcpy(&v6->sin6_addr, e->address.b, sizeof(v6->sin6_addr));
	}
	return s;
}

void
endpoint_add_proxy_line(
    struct buf *b, const struct endpoint *client, const struct endpoint *server)
{
	char from[ADDRESS_TEXT_SIZE], to[ADDRESS_TEXT_SIZE];

	address_print(from, &client->address);
	/* The line cannot have addresses of two families. */
	address_print(to, endpoint_is_ipv4(client) == endpoint_is_ipv4(server)
			      ? &server->address
			      : &client->address);
	buf_printf(b, "PROXY %s %s %s %u %u\r\n",
	    endpoint_is_ipv4(client) ? "TCP4" : "TCP6", from, to, client->port,
	    server->port);
}
