/*
 * owner - who owns a projection, and what follows from that.
 *
 * A definition keeps it as three texts: "maker", as
 * fcgi/auth/projection_owner.h has it, "login", for people, and "runAs", in
 * which nodes of version 0.2 look for "login; group, group".  What it may
 * read does not follow from that: see rights.h.
 */
#ifndef FCGI_SERVICE_PROJECTIONS_OWNER_H
#define FCGI_SERVICE_PROJECTIONS_OWNER_H

#include <stdbool.h>

#include "lib/err.h"

struct json_t; /* jansson's */
struct request;

/*
 * Whether somebody may change a projection, or see it.  Members of $admins may
 * change all, members of $ops those that are not transient, and everybody their
 * own transient ones.  Everybody may see those that are not transient, and
 * those that they may change.
 */
bool projection_may_change(const struct request *, const struct json_t *);
bool projection_may_see(const struct request *, const struct json_t *);

/*
 * Whether somebody may read what it has computed: whoever holds all the roles
 * that it has had may, and whoever may read all of its sources.  ERR_DENIED, or
 * as transaction_read().  Ask after reading: a link can add a source meanwhile.
 */
enum err projection_check_reader(const struct request *, const struct json_t *);

/*
 * Call this before its source is replaced.  Unless a member of $admins asks,
 * the new source must not run with another's rights, nor inherit a state that
 * its author may not read: an author who lacks one of its roles becomes the
 * owner.  Returns as projection_check_reader().
 */
enum err projection_take_over(const struct request *, struct json_t *);

/*
 * Record the caller as the owner of a definition, and give it their rights.
 * ERR_TOO_LARGE: rill-projector could not name so many roles.  Else as
 * transaction_read().
 */
enum err projection_set_owner(
    const struct request *, struct json_t *definition);

/*
 * The same if it is the caller's and transient, so that it has their current
 * rights.  Also if may_adopt, the caller is in $admins, and it needs an owner
 * but names nobody, or an account that cannot act.
 */
enum err projection_renew_owner(
    const struct request *, struct json_t *definition, bool may_adopt);

/* The client as an owner, for rill-projector; the caller releases it. */
struct json_t *projection_caller(const struct request *);

#endif
