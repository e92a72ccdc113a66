/*
 * projection_owner - who made a projection: it reads and writes with their
 * rights.
 *
 * Definitions keep it as a text, and rill-projector sends that behind its key
 * (projector.h).  It is ASCII whatever letters logins and
 * groups have: its parts are escaped as in a URI, with semicolons between them.
 *
 *   $account;7;ann            the account whose newest event was its number 7
 *   $trusted;ann;billing      who came by ES-TrustedAuth, and their groups
 *   $before;1234;ann;billing  who was called so when the event at this position
 *                             of $all was written: of older definitions, which
 *                             do not say by which of the two ways they came
 *   $anybody                  nobody in particular
 *
 * Clients of a gateway that is --insecure are trusted as well.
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

/* Print who asks. */
void projection_owner_print(struct buf *, const struct request *);

/*
 * Find out who it is now; the caller frees maker->who.  ERR_INVALID: it is no
 * such text.  ERR_NO_STREAM: the account is not there any more, is disabled, or
 * is another one of the same login.  Else what transaction_read() returns.
 */
enum err projection_owner_find(
    struct projection_owner *, const struct server *, struct slice text);

/* Whether that is who asks.  Else as projection_owner_find(). */
enum err projection_owner_is_caller(
    const struct request *, struct slice text, bool *is);

#endif
