/*
 * key_set - an issuer's public keys (RFC 7517), and checking signatures by
 * them.
 *
 * cjose does that for ECDSA.  OpenSSL does it for EdDSA, which cjose lacks, and
 * for RSA, where cjose cannot read all headers that KurrentDB accepts.
 * A set never changes, and threads may share it.
 */
#ifndef LIB_JOSE_KEY_SET_H
#define LIB_JOSE_KEY_SET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KEY_SET_MAX 100 /* later keys are ignored */

struct conf_issuer;
struct json_t;
struct jwt;
struct key_set;

/*
 * Take the usable keys from the array "keys" of a JWK Set: those for
 * signatures, of an algorithm that the issuer is allowed, and for RSA of 2048
 * to 8192 bits.  Each has one algorithm (RFC 8725, 3.1): the one that it names,
 * or else the first allowed one that fits.  Never NULL.
 *
 * An issuer that is as_kurrentdb takes every RSA key from 1024 bits on,
 * whatever the key says of its use, and tries all keys if none has a token's
 * id.
 */
struct key_set *key_set_new(
    const struct json_t *keys, const struct conf_issuer *);

/* Take and drop a reference.  The latter accepts NULL inside. */
struct key_set *key_set_keep(struct key_set *);
void key_set_free(struct key_set **);

size_t key_set_count(const struct key_set *);

/* From the farthest miss to a match. */
enum key_verdict {
	KEY_UNKNOWN,
	KEY_OTHER_ALGORITHM,
	KEY_BAD_SIGNATURE,
	KEY_VERIFIED
};

/* If it is verified, *fingerprint identifies the key, in later sets too. */
enum key_verdict key_set_verify(
    const struct key_set *, const struct jwt *, uint64_t *fingerprint);

bool key_set_has(const struct key_set *, uint64_t fingerprint);

#endif
