/*
 * identity - who asks: a login and groups that somebody has checked.
 *
 * An identity never changes; whoever keeps one holds a reference.  NULL is
 * anybody, without credentials.
 *
 * Roles are the login and the groups.  When two are compared, capitals of ASCII
 * are the same as small letters.
 */
#ifndef LIB_IDENTITY_H
#define LIB_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

#define IDENTITY_MAX_SIZE 32768 /* bytes, encoded */
/* Members before 0.6 take no larger one.  Only a token's may be larger. */
#define IDENTITY_USUAL_SIZE 8192

/* Its members may do everything, whatever an $acl says. */
#define IDENTITY_ADMINS "$admins"
/* The login of a gRPC client if the gateway lets everybody do everything. */
#define IDENTITY_INSECURE "$insecure"
/* Its members may look after the server. */
#define IDENTITY_OPS "$ops"
/* The login of rill-projector and rill-connector, for their own work. */
#define IDENTITY_PROJECTOR "$projector"
/*
 * The login of a token begins with this, so it is no account's and no proxy's.
 * No group does: identity_new() leaves such a one out.
 */
#define IDENTITY_TOKEN "$token:"

struct identity;

/* What an identity is made of; the slices are copied. */
struct identity_parts {
	struct slice login;
	const struct slice *groups;
	size_t ngroups;
	bool is_exact; /* "$Admins" and the like are not the built-in groups */
};

/*
 * ERR_INVALID: the login is empty.  ERR_TOO_LARGE: beyond IDENTITY_MAX_SIZE.
 * Groups that are empty are left out.  If is_exact, so are those that differ
 * from $admins or $ops in nothing but case.
 */
enum err identity_new(struct identity **, const struct identity_parts *);

/* One more reference; NULL for NULL. */
struct identity *identity_keep(const struct identity *);

/* Gives a reference back and clears the pointer; accepts NULL inside. */
void identity_free(struct identity **);

/* The server itself, for what it writes of its own.  Borrowed, for ever. */
const struct identity *identity_server(void);
bool identity_is_server(const struct identity *);

/*
 * A caller without any rights, not even those that an ACL gives to everybody.
 * Borrowed, for ever.
 */
const struct identity *identity_barred(void);
bool identity_is_barred(const struct identity *);

/* Whether it has a login.  A projection without an owner has none. */
bool identity_is_signed_in(const struct identity *);

/* The login; empty for the server and for NULL. */
struct slice identity_login(const struct identity *);

/* The ith role, the login being role 0.  False: there are not so many. */
bool identity_role(const struct identity *, size_t i, struct slice *role);

/* The same in turn, in constant time; *at is 0 at first. */
bool identity_next_role(
    const struct identity *, size_t *at, struct slice *role);

/* Whether it has the role.  False for NULL and the server. */
bool identity_has_role(const struct identity *, struct slice role);
bool identity_has_exact_role(const struct identity *, struct slice role);

/* Whether a name begins with IDENTITY_TOKEN, in any case. */
bool identity_is_token_name(struct slice);

/* Whether it may do everything, or look after the server. */
bool identity_is_admin(const struct identity *);
bool identity_is_operator(const struct identity *);

/*
 * A projection that somebody has made: it has the same roles, or none for NULL.
 * What it asks of another node is asked as if they did, see multi_append.h.
 */
struct identity *identity_of_projection(const struct identity *maker);
bool identity_is_projection(const struct identity *);

/*
 * For a message to another node: at most IDENTITY_MAX_SIZE bytes, one of the
 * kind, then for each role its length (2, big-endian) and its bytes.
 */
void identity_encode(struct buf *, const struct identity *);

/* The number of bytes that identity_encode() adds. */
size_t identity_size(const struct identity *);

/* ERR_CORRUPT: no identity_encode() made it.  *out may become NULL. */
enum err identity_decode(struct identity **out, struct slice);

#endif
