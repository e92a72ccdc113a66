/*
 * bearer - a request that signs in with a token (RFC 6750).
 *
 * Refusals are logged, at a bounded rate.
 */
#ifndef FCGI_AUTH_TOKENS_BEARER_H
#define FCGI_AUTH_TOKENS_BEARER_H

#include <stdbool.h>

struct request;

bool bearer_is_sent(const struct request *);

/*
 * Fill in request->who and request->token, and wipe the header.  Fails as
 * tokens_verify().
 */
bool bearer_sign_in(struct request *);

/* Whether its token still counts.  Fails with ERR_UNAUTHENTICATED. */
bool bearer_holds(struct request *);

#endif
