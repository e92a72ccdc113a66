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

#include "gateway/options.h"
#include "gateway/proxy_header.h"

#define CONNECTION_READ_SIZE  65536
#define CONNECTION_TICK_MS    250
#define CONNECTION_LOGIN_SIZE 257 /* a common name has up to 64 characters */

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
	/* The store is being reset.  NULL: the connection knows nothing of it.
	 */
	void (*reset)(void *owner);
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

/* Whether a connection begins with a header of the PROXY protocol. */
enum proxy_rule {
	PROXY_NEVER,
	PROXY_REQUIRED, /* its listener names the peer as a proxy */
	/*
	 * A TCP listener without that setting takes a header from anybody, as
	 * no package can look like one.  The address in it is only a claim,
	 * which a worker believes of its trusted_proxies.
	 */
	PROXY_TOLERATED
};

/* Who has connected, and to which address. */
struct connection_ends {
	struct endpoint client, server; /* a required header replaces them */
	enum proxy_rule rule;           /* PROXY_NEVER once it has been read */
	bool is_proxied;
	struct proxy_header claim; /* a header that was tolerated */
	bool has_tls;
	char login[CONNECTION_LOGIN_SIZE]; /* by its certificate; "": none */
};

/* Those of a connection that has been accepted at this port. */
struct connection_ends connection_ends_of(
    const uv_tcp_t *, const struct port *);

/*
 * Parse a header from a connection's first bytes, as its rule says.  Without
 * one the result is PROXY_MALFORMED if it is required, and otherwise
 * PROXY_ABSENT.
 */
enum proxy_found connection_parse_header(
    struct connection_ends *, struct slice *rest);

/* Add the CGI parameters that all calls of a connection share. */
void connection_add_parameters(struct buf *, const struct connection_ends *);

/* Add the PROXY header that tells the web server the same. */
void connection_add_proxy_header(struct buf *, const struct connection_ends *);

#endif
