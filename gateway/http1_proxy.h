/*
 * http1_proxy - a connection that is handed over to the web server.
 *
 * The web server gets the client's address by the PROXY protocol; then bytes go
 * both ways as they come, and as fast as they are read.
 */
#ifndef GATEWAY_HTTP1_PROXY_H
#define GATEWAY_HTTP1_PROXY_H

#include "gateway/gateway.h"

/*
 * Take over a connection, which is freed at its end, and what was read from it.
 * False: the web server has no capacity for it yet, and nothing was taken.
 */
bool http1_proxy_begin(struct gateway *, uv_tcp_t *,
    const struct connection_ends *, struct slice first);

#endif
