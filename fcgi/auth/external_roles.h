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

/*
 * Whether a group that was stored with a token's or a proxy's login needs no
 * screening, since tokens of the same issuer can have it unscreened now.
 */
bool external_roles_is_exempt(
    const struct server *, struct slice login, struct slice group);

/*
 * Screen such a login's identity that was stored, in place and without a cache.
 * Fails as transaction_read(), and *who is then NULL.
 */
enum err external_roles_screen_stored(
    const struct server *, struct identity **who);

#endif
