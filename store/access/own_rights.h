/*
 * own_rights - what background work may read: a list of roles that is its own,
 * so that no change of an account affects it.
 *
 * Work that may not read a stream must know whether it ever could.  If so it
 * stops, or it would leave a gap; if not it skips the stream.  The answer comes
 * from the earlier versions of the stream's $acl, of $settings and of the
 * policies.  A scavenge leaves what this needs in
 * store/bdb/tables/acl_history.h. An $acl that is missing there too counts as
 * having been open.
 */
#ifndef STORE_ACCESS_OWN_RIGHTS_H
#define STORE_ACCESS_OWN_RIGHTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct identity;
struct stream_record;
struct txn;

struct own_rights {
	struct identity *who;
	uint64_t since; /* the position from which the work has had them */
};

/*
 * The roles of a list such as "sales, billing", as a JSON array that the caller
 * drops.  NULL: *why is a static sentence.
 */
json_t *own_rights_parse(const char *list, const char **why);

/* Somebody's roles, likewise.  An administrator's are just $admins. */
json_t *own_rights_roles_of(const struct identity *);

/* Whether somebody has one of these roles.  Each needs a sign-in, even $all. */
bool own_rights_is_holder(const struct identity *, struct slice role);

/* Call own_rights_fini() after ERR_OK.  Fails as identity_new(). */
enum err own_rights_init(
    struct own_rights *, const json_t *roles, uint64_t since);
void own_rights_fini(struct own_rights *);

enum own_right { OWN_RIGHT_HELD, OWN_RIGHT_NEVER_HELD, OWN_RIGHT_LOST };

struct own_question {
	struct slice stream;
	enum own_right right; /* out */
};

/*
 * Answer for several streams, which is cheaper than for each.  The right to
 * read $all covers what its readers are shown.  Fails as access_lookup(), but
 * not for a stream that is closed, missing or deleted.
 */
enum err own_rights_judge(
    struct txn *, const struct own_rights *, struct own_question *, size_t n);

/*
 * A scavenge calls this before it removes a stream's first event.  Errors are
 * those of any call on a table, and of tbl_events_get().
 */
enum err own_rights_remember_first(
    struct txn *, struct slice stream, const struct stream_record *);

#endif
