/*
 * projection_owner - for whom rill-projector reads and writes: a projection's
 * own rights, or the user who owns it.
 *
 * Definitions store the owner as a text, which rill-projector sends after its
 * key (projector.h).  It is ASCII whatever letters logins and groups have: its
 * parts are escaped as in a URI, with semicolons between them.
 *
 *   $account;7;ann            the account whose newest event was its number 7
 *   $trusted;ann;billing      a user of ES-TrustedAuth, and their groups
 *   $before;1234;ann;billing  whoever had this login at this position of $all;
 *                             older definitions do not say which of the two
 *   $anybody                  nobody in particular
 *   $rights;billing;sales     these roles, as in store/access/own_rights.h
 *
 * Bearers of tokens, and clients of a gateway that is --insecure, are trusted
 * too.
 */
#ifndef FCGI_AUTH_PROJECTION_OWNER_H
#define FCGI_AUTH_PROJECTION_OWNER_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/accounts/account.h"

struct buf;
struct identity;
struct request;
struct server;

struct projection_owner {
	struct identity *who;     /* with the rights of now; NULL: anybody */
	struct account_mark mark; /* number EVENT_NUMBER_NONE: no account */
};

/* Print the caller as an owner. */
void projection_owner_print(struct buf *, const struct request *);

/*
 * Resolve the text; the caller frees the result's who.  ERR_INVALID: the text
 * is malformed.  ERR_NO_STREAM: the account is deleted or disabled, or is
 * another one with the same login.  Else as transaction_read().
 */
enum err projection_owner_find(
    struct projection_owner *, const struct server *, struct slice text);

/* Whether the text has roles that came with a token or from a proxy. */
bool projection_owner_is_trusted(struct slice text);

/* Whether the text names the caller.  Fails as projection_owner_find(). */
enum err projection_owner_is_caller(
    const struct request *, struct slice text, bool *is);

#endif
