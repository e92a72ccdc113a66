/*
 * projector - rill-projector signs in, for itself or for a projection's owner.
 *
 *   Authorization: Rill-Projector KEY OWNER
 *
 * KEY is the text of a file in the data folder, which the projector creates and
 * only the node's user can read.  OWNER is as in projection_owner.h, and their
 * current rights apply; or IDENTITY_PROJECTOR, for the projector's own work.
 * Both are in one header, so that no proxy passes on one without the other.
 *
 * rill-connector signs in the same way, with the same key.
 */
#ifndef FCGI_AUTH_PROJECTOR_H
#define FCGI_AUTH_PROJECTOR_H

#include <stdbool.h>

#include "lib/err.h"

struct request;

#define PROJECTOR_SCHEME  "Rill-Projector "
#define PROJECTOR_KEY_LEN 64 /* bytes; a line end may follow */

/* Whether the request's credentials can only be the projector's. */
bool projector_is_caller(const struct request *);

/* The error text when a projection's owner can no longer act. */
#define PROJECTOR_NO_OWNER                                                   \
	"The account that created the projection is disabled or deleted. A " \
	"member of $admins can take the projection over by enabling it."

/*
 * Check the key against that in the store's folder, overwrite it in the header,
 * and fill in request->who and its account.  ERR_DENIED: the key is wrong, or
 * no owner is named.  ERR_NO_STREAM: the owner cannot act, see
 * PROJECTOR_NO_OWNER. Else as projection_owner_find().
 */
enum err projector_sign_in(struct request *);

/* The same without the key, after projector_sign_in() has succeeded. */
enum err projector_find_owner(struct request *);

#endif
