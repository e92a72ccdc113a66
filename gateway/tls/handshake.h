/*
 * handshake - a connection to a TLS port, until it is encrypted.
 *
 * A PROXY header comes before the handshake.  Afterwards the connection goes to
 * the TCP protocol, if its port or ALPN says so, or else to protocol_detection.
 * A client that begins without TLS is refused in its own protocol.
 */
#ifndef GATEWAY_TLS_HANDSHAKE_H
#define GATEWAY_TLS_HANDSHAKE_H

#include "gateway/gateway.h"

/* Take over an accepted connection. */
void tls_handshake_begin(struct gateway *, uv_tcp_t *, const struct port *);

#endif
