/*
 * trusted - a server in front of the worker has checked who asks.
 */
#ifndef FCGI_AUTH_TRUSTED_H
#define FCGI_AUTH_TRUSTED_H

#include <stdbool.h>

#include "lib/slice.h"

struct request;

/* Whether ES-TrustedAuth has a value, from an address in trusted_auth. */
bool trusted_has_header(const struct request *);

/* Fill in request->who from it.  Fails with ERR_UNAUTHENTICATED. */
bool trusted_sign_in(struct request *);

/*
 * The login of a client certificate that the gateway has verified, or nothing.
 * A browser presents its certificate whichever page asks, so it does not count
 * for the pages of other sites.
 */
struct slice trusted_certificate_login(const struct request *);

#endif
