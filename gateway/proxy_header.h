/*
 * proxy_header - how a load balancer names its client: the PROXY protocol.
 *
 * The header precedes the client's own bytes.  Version 1 is a line of text, and
 * version 2 is binary.  Whether a connection has one is not decided here: see
 * connection.h.
 */
#ifndef GATEWAY_PROXY_HEADER_H
#define GATEWAY_PROXY_HEADER_H

#include <stdbool.h>

#include "gateway/endpoint.h"

struct proxy_header {
	bool has_addresses; /* false: the proxy speaks for itself */
	struct endpoint client, server;
};

enum proxy_found {
	PROXY_PART,  /* more must come; *rest stays as it is */
	PROXY_WHOLE, /* it has been taken off *rest */
	PROXY_ABSENT,
	PROXY_MALFORMED
};

/* Read a header of either version from a connection's first bytes. */
enum proxy_found proxy_header_parse(struct proxy_header *, struct slice *rest);

/*
 * Add a header of version 2 for a client that uses TLS.  login is that of its
 * certificate, or empty.
 */
void proxy_header_add_tls(struct buf *, const struct endpoint *client,
    const struct endpoint *server, struct slice login);

#endif
