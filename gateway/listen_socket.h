/*
 * listen_socket - opens the gateway's ports, or inherits them from systemd.
 *
 * Each socket that the gateway binds goes into systemd's file descriptor store,
 * which keeps it open through a restart and passes it to the next gateway.
 * Clients wait in its backlog meanwhile.  Sockets of a .socket unit arrive the
 * same way.  The options alone decide where the gateway listens: an inherited
 * socket with any other address is closed, and removed from the store.
 */
#ifndef GATEWAY_LISTEN_SOCKET_H
#define GATEWAY_LISTEN_SOCKET_H

#include <stdbool.h>
#include <uv.h>

struct gateway;

/*
 * Start its listeners, and tell systemd that the gateway is ready.  False, and
 * logged: a required port cannot be opened.
 */
bool listen_socket_open_all(struct gateway *, uv_connection_cb);

#endif
