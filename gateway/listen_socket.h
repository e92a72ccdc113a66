/*
 * listen_socket - opens the gateway's ports.
 */
#ifndef GATEWAY_LISTEN_SOCKET_H
#define GATEWAY_LISTEN_SOCKET_H

#include <stdbool.h>
#include <uv.h>

struct gateway;

/* Start its listeners.  False, and logged: a required port cannot be opened. */
bool listen_socket_open_all(struct gateway *, uv_connection_cb);

#endif
