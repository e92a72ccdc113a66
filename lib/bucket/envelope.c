#include "config.h"

#include <assert.h>
#include <nettle/hmac.h>
#include <nettle/sha2.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <zstd.h>

#include "lib/be.h"
#include "lib/bucket/envelope.h"
#include "lib/encoding.h"
#include "lib/entropy.h"

#define MAGIC       "Rill\1"
#define AT_FLAGS    5
#define AT_KEY_ID   6
#define KEY_ID_SIZE 6
#define AT_SALT     12
#define SALT_SIZE   sizeof(struct envelope_salt)
#define HEADER_SIZE ENVELOPE_HEADER_SIZE
#define TAG_SIZE    16
#define NONCE_SIZE  12

#define FIRST_COUNTER 2 /* with which GCM encrypts a body */

#define IS_ENCRYPTED  1
#define IS_COMPRESSED 2

#define MIN_KEY_CHARACTERS 32
#define ZSTD_LEVEL         (-5) /* it takes its time from appends */
#define STEP_BYTES         ((size_t)1 << 30) /* OpenSSL counts in ints */

const char *
envelope_key_read(struct envelope_key *key, struct slice text)
{
	struct sha256_ctx sha;
	size_t i;

	text = slice_trim(encoding_skip_bom(text));
	for (i = 0; i < text.n; i++)
		if (text.p[i] < ' ' || text.p[i] > '~')
			return "it must be one line of ASCII text";
	if (text.n < MIN_KEY_CHARACTERS)
		return "it must have at least 32 characters";
	sha256_init(&sha);
	sha256_update(&sha, text.n, (const uint8_t *)text.p);
	sha256_digest(&sha, sizeof(key->bytes), key->bytes);
	explicit_bzero(&sha, sizeof(sha));
	key->is_set = true;
	return NULL;
}

static void
derive_bytes(
    uint8_t *out, size_t n, const struct envelope_key *key, struct slice label)
{
	struct hmac_sha256_ctx hmac;

	hmac_sha256_set_key(&hmac, sizeof(key->bytes), key->bytes);
	hmac_sha256_update(&hmac, label.n, (const uint8_t *)label.p);
	hmac_sha256_digest(&hmac, n, out);
	explicit_bzero(&hmac, sizeof(hmac));
}

/* Without out, the bytes are only authenticated. */
static bool
feed_cipher(EVP_CIPHER_CTX *c, uint8_t *out, const void *bytes, size_t n)
{
	size_t at;
	int unused;

	for (at = 0; at < n; at += STEP_BYTES)
		if (EVP_CipherUpdate(c, out == NULL ? NULL : out + at, &unused,
			(const uint8_t *)bytes + at,
			(int)MIN(n - at, STEP_BYTES)) != 1)
			return false;
	return true;
}

/* In place, on a whole envelope.  False: a wrong tag, or OpenSSL failed. */
static bool
run_cipher(struct buf *b, const struct envelope *e, bool seals)
{
	static const uint8_t nonce[NONCE_SIZE];
	uint8_t key[ENVELOPE_KEY_SIZE], *body = (uint8_t *)b->p + HEADER_SIZE;
	const size_t n = b->n - HEADER_SIZE - TAG_SIZE;
	EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
	bool is_done;
	int unused;

	derive_bytes(
	    key, sizeof(key), e->key, slice(b->p + AT_SALT, SALT_SIZE));
	is_done = c != NULL &&
		  EVP_CipherInit_ex(
		      c, EVP_aes_256_gcm(), NULL, key, nonce, seals) == 1 &&
		  feed_cipher(c, NULL, b->p, HEADER_SIZE) &&
		  feed_cipher(c, NULL, e->name, strlen(e->name) + 1) &&
		  feed_cipher(c, e->key->is_set ? body : NULL, body, n) &&
		  (seals || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG,
				TAG_SIZE, body + n) == 1) &&
		  EVP_CipherFinal_ex(c, body + n, &unused) == 1 &&
		  (!seals || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG,
				 TAG_SIZE, body + n) == 1);
	EVP_CIPHER_CTX_free(c);
	explicit_bzero(key, sizeof(key));
	return is_done;
}

enum err
envelope_seal(struct buf *b, const struct envelope *e, struct slice contents)
{
	size_t n = e->compresses ? ZSTD_compressBound(contents.n) : contents.n;
	char *p;

	buf_reset(b);
	if ((p = buf_room(b, HEADER_SIZE + n + TAG_SIZE)) == NULL)
		return buf_error(b);
	memcpy(p, MAGIC, AT_FLAGS);
	p[AT_FLAGS] = (char)((e->key->is_set ? IS_ENCRYPTED : 0) |
			     (e->compresses ? IS_COMPRESSED : 0));
	derive_bytes(
	    (uint8_t *)p + AT_KEY_ID, KEY_ID_SIZE, e->key, slice_str("id"));
	entropy_fill(p + AT_SALT, SALT_SIZE);
	if (e->compresses)
		n = ZSTD_compress(
		    p + HEADER_SIZE, n, contents.p, contents.n, ZSTD_LEVEL);
	else if (n > 0)
		memcpy(p + HEADER_SIZE, contents.p, n);
	if (ZSTD_isError(n))
		return ERR_NO_MEMORY;
	buf_end(b, p + HEADER_SIZE + n + TAG_SIZE);
	return run_cipher(b, e, true) ? ERR_OK : ERR_NO_MEMORY;
}

/* NULL: the key fits. */
static const char *
compare_keys(const char *header, const struct envelope_key *key)
{
	uint8_t id[KEY_ID_SIZE];

	derive_bytes(id, sizeof(id), key, slice_str("id"));
	if (memcmp(id, header + AT_KEY_ID, sizeof(id)) == 0)
		return NULL;
	if ((header[AT_FLAGS] & IS_ENCRYPTED) == 0)
		return key->is_set ? "is not encrypted, but a key was given"
				   : NULL;
	return key->is_set ? "is encrypted with another key"
			   : "is encrypted, and no key was given";
}

static enum err
decompress_body(struct buf *b, struct slice body)
{
	const unsigned long long n = ZSTD_getFrameContentSize(body.p, body.n);
	struct buf plain = {.limit = b->limit};

	if (n >= SIZE_MAX / 2)
		return ERR_CORRUPT;
	if (!buf_reserve(&plain, (size_t)n))
		return buf_error(&plain);
	if (ZSTD_decompress(plain.p, (size_t)n, body.p, body.n) != n) {
		buf_fini(&plain);
		return ERR_CORRUPT;
	}
	plain.n = (size_t)n;
	buf_fini(b);
	*b = plain;
	return ERR_OK;
}

enum err
envelope_open(struct buf *b, const struct envelope *e, const char **why)
{
	*why = "is damaged, or was not written by this version of Rill";
	if (b->n < HEADER_SIZE + TAG_SIZE || memcmp(b->p, MAGIC, AT_FLAGS) != 0)
		return ERR_CORRUPT;
	if ((*why = compare_keys(b->p, e->key)) != NULL)
		return ERR_DENIED;
	*why = "is damaged, or was changed";
	if (!run_cipher(b, e, false))
		return ERR_CORRUPT;
	*why = "cannot be decompressed";
	b->n -= HEADER_SIZE + TAG_SIZE;
	if (b->p[AT_FLAGS] & IS_COMPRESSED)
		return decompress_body(b, slice(b->p + HEADER_SIZE, b->n));
	memmove(b->p, b->p + HEADER_SIZE, b->n);
	return ERR_OK;
}

struct envelope_salt
envelope_salt_of(struct slice stored)
{
	struct envelope_salt salt = {{0}};

	if (stored.n >= HEADER_SIZE)
		memcpy(salt.bytes, stored.p + AT_SALT, SALT_SIZE);
	return salt;
}

/* GCM encrypts in counter mode, with the nonce in front of the counter. */
enum err
envelope_decrypt_range(struct buf *b, const struct envelope_key *key,
    const struct envelope_salt *salt, uint32_t offset)
{
	uint8_t own[ENVELOPE_KEY_SIZE], counter[ENVELOPE_CIPHER_STEP] = {0};
	EVP_CIPHER_CTX *c;
	bool is_done;

	assert(offset % ENVELOPE_CIPHER_STEP == 0);
	if (!key->is_set)
		return ERR_OK;
	be_put32(counter + NONCE_SIZE,
	    FIRST_COUNTER + offset / ENVELOPE_CIPHER_STEP);
	derive_bytes(
	    own, sizeof(own), key, slice((const char *)salt->bytes, SALT_SIZE));
	is_done =
	    (c = EVP_CIPHER_CTX_new()) != NULL &&
	    EVP_DecryptInit_ex(c, EVP_aes_256_ctr(), NULL, own, counter) == 1 &&
	    feed_cipher(c, (uint8_t *)b->p, b->p, b->n);
	EVP_CIPHER_CTX_free(c);
	explicit_bzero(own, sizeof(own));
	return is_done ? ERR_OK : ERR_NO_MEMORY;
}
