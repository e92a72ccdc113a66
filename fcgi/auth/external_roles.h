/*
 * external_roles - groups that a provider or a proxy has named, and no
 * administrator of this store.
 *
 * Access lists have logins and groups side by side, so a group called "payroll"
 * would get what is granted to the account "payroll".  Such a group is taken
 * out of the identity.  A deleted account counts too, since lists go on naming
 * it.  An account that is in the group of its own name declares that name a
 * group's, and does not count.
 */
#ifndef FCGI_AUTH_EXTERNAL_ROLES_H
#define FCGI_AUTH_EXTERNAL_ROLES_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct credentials;
struct identity;
struct server;

/*
 * Set *screened to an identity without those groups, for the caller to free.
 * The cache is for this function alone.  A new account counts at once; any
 * other change, and an account that $users does not list, within a second.
 * Fails as transaction_read(), and *screened is then NULL.
 */
enum err external_roles_screen(const struct server *, struct credentials *cache,
    const struct identity *, struct identity **screened);

/* Whether a login that is no account's has such groups, and no mapped ones. */
bool external_roles_come_with(const struct server *, struct slice login);

/*
 * Screen such a login's identity that was stored, in place and without a cache.
 * Fails as transaction_read(), and *who is then NULL.
 */
enum err external_roles_screen_stored(
    const struct server *, struct identity **who);

#endif
