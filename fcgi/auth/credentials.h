/*
 * credentials - logins and passwords: as they come, and those that were checked
 * a short time ago.
 *
 * They come in an Authorization header: RFC 7617, and Base64 as RFC 4648 has
 * it, padded, with no bit left over; blanks between its letters are passed
 * over.
 *
 * A full check takes milliseconds on purpose; what came of it is remembered
 * here, the wrong ones too, so that a client that repeats them costs one check.
 * A password is kept as a hash whose key is random and the process's own, in
 * memory that is in no core file.
 *
 * A memory says which event of the account it was checked against: whoever
 * finds one asks the store whether that is still what counts, so a change is
 * felt at once everywhere.
 */
#ifndef FCGI_AUTH_CREDENTIALS_H
#define FCGI_AUTH_CREDENTIALS_H

#include <nettle/base64.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/server/token_mark.h"
#include "lib/slice.h"
#include "store/accounts/account.h"

#define CREDENTIALS_GOOD_MS (5 * 60 * 1000) /* since it was last used */
#define CREDENTIALS_BAD_MS  (60 * 1000)     /* since it was checked */
#define CREDENTIALS_MAX     1024            /* of each kind */

struct credentials;
struct identity;

/* "login:password", which is at most so long. */
#define BASIC_MAX (NAME_MAX_LOGIN + 1 + ACCOUNT_MAX_PASSWORD)

struct basic {
	struct slice login; /* both in text */
	struct slice password;
	uint8_t text[BASE64_DECODE_LENGTH(4 * (BASIC_MAX / 3 + 2)) + 4];
};

/*
 * Decode a header's Base64 to *n bytes; then find login and password in them.
 * Between these steps they may be decrypted, if they were encrypted in place.
 * False: it is malformed, too long, or another scheme.
 */
bool basic_decode(struct basic *, struct slice header, size_t *n);
bool basic_split(struct basic *, size_t n);

/*
 * Write a header that says these n bytes.  It is as long as the one that they
 * came in.
 */
void basic_encode(char *header, const uint8_t *bytes, size_t n);

/* Leave nothing of it in memory, whatever these said. */
void basic_wipe(struct basic *);

/* What stands for a login and a password together. */
struct credential {
	unsigned char digest[32];
};

struct credential_memory {
	struct account_mark mark;
	struct identity *who;    /* NULL: the password was wrong */
	struct token_mark token; /* of a bearer token, instead of mark */
};

struct credentials *credentials_new(void);

/* Wipes everything. */
void credentials_free(struct credentials **);

void credentials_digest(const struct credentials *, struct slice login,
    struct slice password, struct credential *);
void credentials_digest_token(
    const struct credentials *, struct slice token, struct credential *);

/*
 * Encrypt n bytes in place, or decrypt them again, with a key that nobody else
 * has; once is another for each text.
 */
void credentials_mask(
    const struct credentials *, uint64_t once, uint8_t *text, size_t n);

/*
 * Find what is remembered of a credential, unless time or want of room made it
 * forgotten.  now is in ms.  True: the caller frees memory->who.
 */
bool credentials_find(struct credentials *, const struct credential *,
    int64_t now, struct credential_memory *memory);

/* Keeps a reference of its own to memory->who. */
void credentials_remember(struct credentials *, const struct credential *,
    int64_t now, const struct credential_memory *memory);

/* Remember that it was found current again, by this mark. */
void credentials_renew(struct credentials *, const struct credential *,
    const struct account_mark *);

void credentials_forget(struct credentials *, const struct credential *);

#endif
