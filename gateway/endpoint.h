/*
 * endpoint - one end of a TCP connection: an address and a port.
 */
#ifndef GATEWAY_ENDPOINT_H
#define GATEWAY_ENDPOINT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "lib/buf.h"
#include "lib/net/address.h"

struct endpoint {
	struct address address;
	uint16_t port;
};

/* The addresses that share so many leading bits, as IPv6, with this one. */
struct network {
	struct address address;
	unsigned int bits;
};

#define ENDPOINT_TEXT_SIZE (ADDRESS_TEXT_SIZE + 8)

/* Read 127.0.0.1:2113 or [::1]:2113.  False: it is none. */
bool endpoint_read(struct endpoint *, const char *text);

/* Write it so. */
void endpoint_print(char out[ENDPOINT_TEXT_SIZE], const struct endpoint *);

/* If so, it is in the last four bytes of the address. */
bool endpoint_is_ipv4(const struct endpoint *);

/* Whether only this machine can reach it. */
bool endpoint_is_loopback(const struct endpoint *);

/* Read 10.0.0.0/24, fd00::/8, or one address.  False: it is none. */
bool network_read(struct network *, struct slice text);

bool network_has(const struct network *, const struct address *);

/* Convert from and to the system's form. */
struct endpoint endpoint_of(const struct sockaddr_storage *);
struct sockaddr_storage endpoint_socket_address(const struct endpoint *);

/*
 * Add the line by which a proxy says who connects to whom, version 1 of the
 * PROXY protocol.
 */
void endpoint_add_proxy_line(
    struct buf *, const struct endpoint *client, const struct endpoint *server);

#endif
