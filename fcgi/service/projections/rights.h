/*
 * rights - the roles with which a projection reads and writes
 * (store/access/own_rights.h).  Its definition has:
 *
 *   rights         those roles.  0.5 stored none, and none are stored while a
 *                  member runs it: then they are the owner's current ones
 *   rightsSince    the end of $all when it got less than $admins
 *   earlierRights  all roles that it had before, and so may have computed with
 *
 * A reset keeps all three, so it drops no stream that has been closed since.
 * A transient projection runs as its owner; its roles only guard its state.
 *
 * Functions that change a definition fail as transaction_read().
 */
#ifndef FCGI_SERVICE_PROJECTIONS_RIGHTS_H
#define FCGI_SERVICE_PROJECTIONS_RIGHTS_H

#include <jansson.h>
#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct request;
struct server;

/* The settings: a list for own_rights_parse(); true, to renew rightsSince. */
#define PROJECTION_RIGHTS      "rights"
#define PROJECTION_ACCEPT_LOSS "acceptLostRights"

/* Give it the caller's roles. */
enum err projection_rights_grant(const struct request *, json_t *definition);

/* Give it its owner's, if it has none and the owner can still act. */
enum err projection_rights_adopt(
    const struct server *, struct slice name, json_t *definition);

/*
 * The same for each stored projection.  Call it before an account changes.  One
 * that fails is left for the next call.
 */
void projection_rights_adopt_all(struct server *);

/*
 * Move the two settings above to an object that the caller drops, which may be
 * empty.  NULL: they are invalid or not the caller's to set, and the request
 * has failed.
 */
json_t *projection_rights_take(struct request *, json_t *settings);

/* Apply such an object; NULL changes nothing. */
enum err projection_rights_apply(
    const struct server *, json_t *definition, const json_t *taken);

/* Whether the caller now holds each of its roles; also each earlier one. */
bool projection_rights_are_held(const struct request *, const json_t *);
bool projection_rights_cover_state(const struct request *, const json_t *);

/* Its roles, which the caller drops.  NULL: none, or not for this caller. */
json_t *projection_rights_show(const struct request *, const json_t *);

/*
 * Take out of a progress (store/projections/progress.h) what depends on skipped
 * events, unless the caller is in $admins.
 */
void projection_rights_conceal(
    const struct request *, const json_t *definition, json_t *progress);

/*
 * Whether a token or a proxy gave them.  "rightsAreSet" marks those that an
 * administrator has set since.
 */
bool projection_rights_are_external(const struct json_t *definition);

#endif
