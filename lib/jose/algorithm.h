/*
 * algorithm - the algorithms with which a token may be signed.
 *
 * All are asymmetric.  "none" and HMAC are not among them, so a public key can
 * never serve as a secret (RFC 8725, 2.1).
 */
#ifndef LIB_JOSE_ALGORITHM_H
#define LIB_JOSE_ALGORITHM_H

#include <stddef.h>

#define JOSE_ALGORITHM_NAMES                                                 \
	"RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512 and " \
	"EdDSA"

struct jose_algorithm {
	const char *name;
	const char *key_type, *curve; /* "kty" and "crv"; RSA's curve is "" */
};

/* The last one's name is NULL. */
extern const struct jose_algorithm jose_algorithms[];

/* NULL: it is none of them. */
const struct jose_algorithm *jose_algorithm_find(const char *name);

/* The same by the URI that .NET may write in place of an RSA algorithm's name.
 */
const struct jose_algorithm *jose_algorithm_find_uri(const char *uri);

#endif
