/*
 * listener - the top of the gateway: its event loop, ports, timers and signals.
 *
 * It accepts connections and hands each to its protocol.  On a TLS port,
 * tls_handshake comes first.
 */
#ifndef GATEWAY_LISTENER_H
#define GATEWAY_LISTENER_H

#include "gateway/options.h"

/* Serve until SIGTERM or SIGINT; returns the exit status. */
int listener_run(const struct options *);

#endif
