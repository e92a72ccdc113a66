/*
 * context - the node's certificate and the rules for handshakes.
 *
 * A reload affects only new connections, and one that fails changes nothing.
 */
#ifndef GATEWAY_TLS_CONTEXT_H
#define GATEWAY_TLS_CONTEXT_H

#include <openssl/types.h>
#include <stdbool.h>
#include <time.h>

#include "gateway/metrics.h"

struct tls_context;

/* The protocols that a client may choose from by ALPN. */
enum tls_offer { TLS_OFFER_HTTP, TLS_OFFER_TCP, TLS_OFFER_BOTH };

/*
 * Read rill.json, and the files of its section "tls".  *out is NULL if it has
 * none.  False: the cause was logged.
 */
bool tls_context_new(
    struct tls_context **out, const char *config, struct tls_metrics *);

/* Accepts NULL. */
void tls_context_free(struct tls_context *);

/* Load the files again, and log the outcome. */
void tls_context_reload(struct tls_context *);

/* Once a second: reload files that have changed, and warn of expiry. */
void tls_context_check(struct tls_context *);

/* For a new connection; the caller frees it.  NULL: out of memory. */
SSL *tls_context_accept(struct tls_context *, enum tls_offer);

/* Whether a client has chosen the TCP protocol by ALPN. */
bool tls_context_chose_tcp(const SSL *);

/* When a certificate expires. */
time_t tls_context_expiry(const X509 *);

#endif
