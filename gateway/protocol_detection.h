/*
 * protocol_detection - tells HTTP/2 from HTTP/1.1 by a client's first bytes.
 *
 * A connection that begins with the HTTP/2 preface becomes an HTTP/2 session.
 * Any other is proxied to the web server or, without one, gets status 421.
 * GET /gateway/metrics is answered here.  A PROXY header is read before that.
 */
#ifndef GATEWAY_PROTOCOL_DETECTION_H
#define GATEWAY_PROTOCOL_DETECTION_H

#include "gateway/gateway.h"

/* Take over a connection and what was read from it; free it when it ends. */
void protocol_detection_begin(struct gateway *, uv_tcp_t *,
    const struct connection_ends *, struct slice first);

#endif
