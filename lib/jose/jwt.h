/*
 * jwt - the parts of a signed JSON Web Token (RFC 7519), not yet verified.
 *
 * Headers that name a key by its value or its address (jwk, jku, x5c, x5u) are
 * never read.
 */
#ifndef LIB_JOSE_JWT_H
#define LIB_JOSE_JWT_H

#include <jansson.h>

#include "lib/buf.h"
#include "lib/slice.h"

#define JWT_MAX_BYTES       16384
#define JWT_MAX_LOOSE_BYTES 32768 /* KurrentDB takes no longer headers */

struct jwt {
	struct slice text, signed_part; /* borrowed */
	json_t *header, *claims;        /* objects */
	struct buf signature;
	const struct jose_algorithm *algorithm;
};

/*
 * Returns NULL, or a static phrase that says what is wrong, such as "it is not
 * signed".  Call jwt_fini() in either case.
 */
const char *jwt_parse(struct jwt *, struct slice text);
void jwt_fini(struct jwt *);

/*
 * The same as KurrentDB does it: a token may be longer, repeat a claim, name
 * its algorithm by a URI, and have any other header.
 */
const char *jwt_parse_loosely(struct jwt *, struct slice text);

/*
 * A claim, borrowed, or NULL.  Dots lead into nested objects, unless a member
 * has them in its own name, as in "kubernetes.io.namespace".
 */
const json_t *jwt_claim(const json_t *claims, const char *path);

/*
 * JSON as strictly as a token needs it: UTF-8, of bounded depth, without NUL
 * and without repeated names.  The caller drops it.  NULL: it is no such
 * object.
 */
json_t *jwt_parse_object(struct slice);

/* A member that is a string, borrowed; otherwise "".  Accepts NULL. */
const char *jwt_text(const json_t *object, const char *member);

/* Base64url without padding.  False: it is not canonical, or the buf failed. */
bool jwt_base64_decode(struct buf *, struct slice);
void jwt_base64_encode(struct buf *, struct slice);

#endif
