/*
 * provider - the requests that a node sends to an identity provider.
 *
 * Every address comes from rill.json, or from the discovery document that it
 * leads to.  Only an issuer that is as_kurrentdb follows redirects, and never
 * away from TLS or with the client's secret.  Responses are bounded in time and
 * size.  A function that returns NULL has filled in why.
 */
#ifndef FCGI_AUTH_TOKENS_PROVIDER_H
#define FCGI_AUTH_TOKENS_PROVIDER_H

#include <jansson.h>
#include <stdatomic.h>

#include "lib/slice.h"

#define PROVIDER_MAX_BYTES ((size_t)1 << 20)
#define PROVIDER_WHY_SIZE  600

struct conf_issuer;

struct provider_call {
	const struct conf_issuer *conf;
	const atomic_bool *is_cancelled; /* ends it within a second */
	long status;                     /* out: of HTTP; 0: no response */
	char why[PROVIDER_WHY_SIZE];
};

/* The file or URL at which provider_load() starts.  The caller frees it. */
char *provider_source(const struct conf_issuer *);

/*
 * Returns an object with the array "keys" and, after discovery for an issuer
 * with a client_id, "authorization_endpoint" and "token_endpoint".  The caller
 * drops it.
 */
json_t *provider_load(struct provider_call *);

/* Post a form as the issuer's client.  The caller drops the response. */
json_t *provider_post(
    struct provider_call *, const char *url, struct slice form);

#endif
