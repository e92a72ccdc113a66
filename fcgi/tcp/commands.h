/*
 * commands - what the gateway asks of a worker for clients of the TCP protocol.
 */
#ifndef FCGI_TCP_COMMANDS_H
#define FCGI_TCP_COMMANDS_H

#include "fcgi/grpc/services/services.h"

/* The relay's four calls. */
extern const struct grpc_method tcp_methods[];

/* The handlers of those that stay open. */
void tcp_serve_writes(struct request *);
void tcp_serve_subscription(struct request *);
void tcp_serve_consumer(struct request *);

#endif
