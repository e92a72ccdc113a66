/*
 * connection - what client connections have in common, whatever their protocol.
 *
 * The listener keeps them in one list, and drives their timeouts and their
 * shutdown through connection_ops without knowing their types.
 */
#ifndef GATEWAY_CONNECTION_H
#define GATEWAY_CONNECTION_H

#include <sys/queue.h>
#include <uv.h>

#include "gateway/endpoint.h"

#define CONNECTION_READ_SIZE 65536
#define CONNECTION_TICK_MS   250

/* A callback may free its own connection, but no other. */
struct connection_ops {
	unsigned int check_ms; /* a multiple of CONNECTION_TICK_MS */
	/* Enforce timeouts.  Called every check_ms, with uv_now(). */
	void (*check)(void *owner, int64_t now);
	/*
	 * The gateway has been stopping for elapsed_ms.  Called with 0 at the
	 * signal, then every second once calls have had their grace period.
	 */
	void (*stop)(void *owner, int64_t elapsed_ms);
};

struct connection {
	const struct connection_ops *ops;
	void *owner;
	TAILQ_ENTRY(connection) link;
};

/*
 * For uv_read_start().  All sockets share one buffer, so a read callback must
 * copy what it wants to keep.
 */
void connection_read_buffer(uv_handle_t *, size_t, uv_buf_t *);

/* The two ends of an accepted connection. */
struct endpoint connection_client(const uv_tcp_t *);
struct endpoint connection_server(const uv_tcp_t *);

/* Add the CGI parameters that all calls of a connection share. */
void connection_add_parameters(struct buf *, const uv_tcp_t *);

#endif
