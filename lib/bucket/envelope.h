/*
 * envelope - an object as it is stored: compressed, encrypted, authenticated.
 *
 *   "Rill" | format 1 | flags 1 | key id 6 | salt 20 | body | tag 16
 *
 * The cipher is AES-256-GCM, with a nonce of zeros under the object's own key:
 * the HMAC-SHA-256 of the salt.  The tag also covers the header and the
 * object's name, so no object can stand in for another.
 *
 * Without a key, the body is plain, and the tag is made with a key of zeros.
 * That shows damage, but not forgery.  Whoever has a key refuses such an
 * object.
 */
#ifndef LIB_BUCKET_ENVELOPE_H
#define LIB_BUCKET_ENVELOPE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"

#define ENVELOPE_KEY_SIZE    32
#define ENVELOPE_HEADER_SIZE 32 /* where the body begins */
#define ENVELOPE_CIPHER_STEP 16 /* decrypting can begin at each multiple */

/* All zero: there is none. */
struct envelope_key {
	bool is_set;
	uint8_t bytes[ENVELOPE_KEY_SIZE];
};

/*
 * Derive a key from the contents of a key file.  Blanks around it and a byte
 * order mark do not count.  Returns NULL, or a static phrase: what is wrong.
 */
const char *envelope_key_read(struct envelope_key *, struct slice text);

struct envelope {
	const struct envelope_key *key;
	const char *name;
	bool compresses; /* when it is sealed */
};

/* Replace the buf's contents by the stored form.  The errors of a buf. */
enum err envelope_seal(
    struct buf *, const struct envelope *, struct slice contents);

/*
 * The reverse, in place.  ERR_CORRUPT: it was changed.  ERR_DENIED: it needs
 * another key, or none.  The errors of a buf.  *why gets a static phrase.
 */
enum err envelope_open(struct buf *, const struct envelope *, const char **why);

struct envelope_salt {
	uint8_t bytes[20];
};

/* That of a stored form; zeros if it is too short. */
struct envelope_salt envelope_salt_of(struct slice stored);

/*
 * Decrypt some of a body that is not compressed, in place.  offset is where in
 * it the bytes begin.  This proves nothing, since the tag is of the whole: the
 * caller must compare them with a digest that it trusts.  ERR_NO_MEMORY.
 */
enum err envelope_decrypt_range(struct buf *, const struct envelope_key *,
    const struct envelope_salt *, uint32_t offset);

#endif
