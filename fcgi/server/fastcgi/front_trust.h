/*
 * front_trust - what a worker believes of the process that sends it a request.
 *
 * Whoever can open the worker's socket can send any FastCGI parameter.  So the
 * parameters that identify a client count only if the kernel's account of the
 * sender allows it.
 */
#ifndef FCGI_SERVER_FASTCGI_FRONT_TRUST_H
#define FCGI_SERVER_FASTCGI_FRONT_TRUST_H

#include <stdbool.h>
#include <sys/socket.h>

#include "lib/net/address.h"

struct conf;
struct front_trust;
struct request;

/* SSL_CIPHER with a user's certificate: see protocol/relay.h. */
#define FRONT_USER_VERIFIED "verified-by-rill-gateway"

/* Each level includes those before it. */
enum front_level {
	FRONT_UNTRUSTED,
	FRONT_WEB_SERVER, /* may report a client's address */
	FRONT_GATEWAY     /* also its certificate, and insecure mode */
};

/* The other end of a connection to the worker. */
struct front_peer {
	enum { FRONT_UNKNOWN, FRONT_UNIX, FRONT_TCP } kind;
	struct ucred process;   /* of FRONT_UNIX */
	struct address address; /* of FRONT_TCP */
	bool has_gateway_label; /* see MUX_GATEWAY_LABEL */
};

struct front_peer front_peer_of(int fd);

/*
 * Look up the users that the settings name; one that does not exist is logged
 * and left out.  The caller frees the result with free().
 */
struct front_trust *front_trust_new(const struct conf *);

/*
 * The level that a new request's parameters need, or a lower one if its sender
 * does not have it.  That is logged once for each level.
 */
enum front_level front_trust_check(const struct request *);

/* Remove the parameters that request->front_level does not allow. */
void front_trust_filter(struct request *);

/*
 * Whether the listener that this socket has connected to runs as a user who may
 * be the gateway.  False if the trust is NULL.
 */
bool front_trust_is_gateway(const struct front_trust *, int fd);

#endif
