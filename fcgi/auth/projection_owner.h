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

struct maker {
	struct identity *who;     /* with the rights of now; NULL: anybody */
	struct account_mark mark; /* number EVENT_NUMBER_NONE: no account */
};

/* Print who asks. */
void maker_print(struct buf *, const struct request *);

/*
 * Find out who it is now; the caller frees maker->who.  ERR_INVALID: it is no
 * such text.  ERR_NO_STREAM: the account is not there any more, is disabled, or
 * is another one of the same login.  Else what run_read() returns.
 */
enum err maker_find(struct maker *, const struct server *, struct slice text);

/* Whether that is who asks.  Else as maker_find(). */
enum err maker_is_asking(const struct request *, struct slice text, bool *is);

#endif
