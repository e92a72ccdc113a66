/*
 * health - asks a node whether it serves.
 *
 * The request goes to lighttpd's socket, so that it needs neither the port nor
 * the certificate.  An image's health check knows only that it runs in the same
 * container; rill sends it the socket's path, on an abstract socket.
 */
#ifndef LAUNCHER_HEALTH_H
#define LAUNCHER_HEALTH_H

#include <stdbool.h>

/* Whether GET of the path succeeds within two seconds. */
bool health_probe(const char *web_socket, const char *path);

/* Whether /health/live succeeds, and the node knows a master. */
bool health_takes_appends(const char *web_socket, const char *store);

/*
 * Whether a gateway for this worker has opened its ports.  One that it has
 * inherited accepts connections before that.
 */
bool health_has_gateway(const char *worker_socket);

/*
 * Open the abstract sockets: one for this PID namespace, and one for the whole
 * network namespace.  Negative: another node has it.
 */
#define HEALTH_LISTENERS 2
void health_listen(int listeners[HEALTH_LISTENERS]);

/* Call this when one of them is readable. */
void health_reply(int listener, const char *web_socket);

/* rill --health-check.  False: it has printed why. */
bool health_check(void);

#endif
