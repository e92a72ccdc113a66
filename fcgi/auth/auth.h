/*
 * auth - who asks: an account, by its password or else a client certificate;
 * or the bearer of a token.
 *
 * A bad login is refused even where anybody may read, and before it is looked
 * whether the path exists.
 */
#ifndef FCGI_AUTH_AUTH_H
#define FCGI_AUTH_AUTH_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct auth;
struct conf;
struct request;
struct token_result;

/* What a worker's threads share: passwords that are known, and failures. */
struct auth *auth_new(const struct conf *);
void auth_free(struct auth **);

/*
 * Fill in request->who: NULL without credentials.  Fails with
 * ERR_UNAUTHENTICATED, ERR_NO_OWNER or ERR_INVALID, or with the store's error
 * if they cannot be checked now.
 */
bool auth_check(struct request *);

/*
 * Leave a token that tokens_verify() has accepted with the roles that
 * auth_check() would give it.  Fails as external_roles_screen().
 */
enum err auth_screen_token(const struct request *, struct token_result *);

/*
 * Call this after a read, which may show what was written since auth_check(),
 * and before a write whose body may have been slow to arrive.
 * Fails with ERR_UNAUTHENTICATED if the account has been disabled since or the
 * token has expired, and with ERR_UNAVAILABLE if its rights have changed.
 */
bool auth_holds(struct request *);

/* Whether either has happened.  The request does not fail by this. */
bool auth_is_revoked(struct request *);

/*
 * For a long call, before it acts on another message: bring request->who up to
 * date.  Fails as auth_check(), or as auth_holds() if it has not waited yet.
 */
bool auth_renew(struct request *);

/*
 * For a handler that checks or hashes a password itself: take one of the few
 * slots for that.  login is whose password is checked; empty: none is.  Fails
 * with ERR_BUSY, or with ERR_UNAUTHENTICATED after too many failed logins.
 * Pair with auth_leave().
 */
bool auth_enter(struct request *, struct slice login);

enum auth_outcome {
	AUTH_PASSED,
	AUTH_FAILED,
	AUTH_UNKNOWN /* nothing was checked */
};
void auth_leave(struct request *, struct slice login, enum auth_outcome);

#endif
