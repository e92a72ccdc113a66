#include "config.h"

#include <cjose/jws.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/config/issuers.h"
#include "lib/jose/algorithm.h"
#include "lib/jose/jwt.h"
#include "lib/jose/key_set.h"

#define MIN_RSA_BITS 2048
#define MAX_RSA_BITS 8192
#define MAX_TRIES    8 /* keys for one token, which need not name its own */

struct public_key {
	char *id; /* may be empty */
	const struct jose_algorithm *algorithm;
	bool takes_any_rsa; /* algorithm, as in KurrentDB */
	size_t signature_bytes;
	uint64_t fingerprint;
	cjose_jwk_t *jwk; /* one of these two is set */
	EVP_PKEY *edwards;
};

struct key_set {
	atomic_uint references;
	size_t n;
	struct public_key keys[KEY_SET_MAX];
};

static bool
is_for_signatures(const json_t *jwk)
{
	const json_t *operations = json_object_get(jwk, "key_ops"), *each;
	const char *use = jwt_text(jwk, "use");
	size_t i;

	if (use[0] != '\0' && strcmp(use, "sig") != 0)
		return false;
	json_array_foreach(operations, i, each)
		if (json_is_string(each) &&
		    strcmp(json_string_value(each), "verify") == 0)
			return true;
	return json_array_size(operations) == 0;
}

static bool
fits_key(const struct jose_algorithm *a, const json_t *jwk)
{
	const char *named = jwt_text(jwk, "alg");

	return strcmp(a->key_type, jwt_text(jwk, "kty")) == 0 &&
	       strcmp(a->curve, jwt_text(jwk, "crv")) == 0 &&
	       (named[0] == '\0' || jose_algorithm_find(named) == a);
}

static const struct jose_algorithm *
choose_algorithm(const json_t *jwk, const struct conf_names *allowed)
{
	const struct jose_algorithm *a;
	size_t i;

	for (i = 0; i < allowed->n; i++)
		if (fits_key(a = jose_algorithm_find(allowed->items[i]), jwk))
			return a;
	for (a = jose_algorithms; allowed->n == 0 && a->name != NULL; a++)
		if (fits_key(a, jwk))
			return a;
	return NULL;
}

static bool
is_rsa(const struct jose_algorithm *a)
{
	return strcmp(a->key_type, "RSA") == 0;
}

static bool
import_edwards(struct public_key *k, const json_t *jwk)
{
	struct buf x = {0};

	if (jwt_base64_decode(&x, slice_str(jwt_text(jwk, "x"))) &&
	    !buf_failed(&x))
		k->edwards = EVP_PKEY_new_raw_public_key(
		    EVP_PKEY_ED25519, NULL, (unsigned char *)x.p, x.n);
	buf_fini(&x);
	k->signature_bytes = 64;
	return k->edwards != NULL;
}

/* OpenSSL refuses a point that is not on its curve (RFC 8725, 3.4). */
static bool
import_jwk(struct public_key *k, const char *text)
{
	size_t bits;

	if ((k->jwk = cjose_jwk_import(text, strlen(text), NULL)) == NULL)
		return false;
	bits = cjose_jwk_get_keysize(k->jwk, NULL);
	k->signature_bytes = (bits + 7) / 8 * (is_rsa(k->algorithm) ? 1 : 2);
	if (!is_rsa(k->algorithm) ||
	    (bits >= MIN_RSA_BITS && bits <= MAX_RSA_BITS))
		return true;
	cjose_jwk_release(k->jwk);
	return false;
}

/* NULL: it is not Base64, and cjose would abort on a misplaced "=". */
static json_t *
copy_key_number(const json_t *jwk, const char *member)
{
	struct slice text = slice_str(jwt_text(jwk, member));
	struct buf bytes = {0};
	bool is_valid;

	while (text.n > 0 && text.p[text.n - 1] == '=')
		text.n--;
	is_valid = jwt_base64_decode(&bytes, text) && !buf_failed(&bytes);
	buf_fini(&bytes);
	return is_valid ? json_stringn(text.p, text.n) : NULL;
}

/* Only the members that define the key.  The caller frees it; may be NULL. */
static char *
print_public_part(const json_t *jwk)
{
	json_t *part = json_pack("{ss ss so so so so}", "kty",
	    jwt_text(jwk, "kty"), "crv", jwt_text(jwk, "crv"), "n",
	    copy_key_number(jwk, "n"), "e", copy_key_number(jwk, "e"), "x",
	    copy_key_number(jwk, "x"), "y", copy_key_number(jwk, "y"));
	char *text = json_dumps(part, JSON_COMPACT);

	json_decref(part);
	return text;
}

static bool
import_key(struct public_key *k, const json_t *jwk, const struct conf_issuer *c)
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	bool is_usable;
	char *text;

	*k = (struct public_key){
	    .algorithm = choose_algorithm(jwk, &c->algorithms)};
	if (k->algorithm == NULL || !is_for_signatures(jwk) ||
	    (text = print_public_part(jwk)) == NULL)
		return false;
	k->takes_any_rsa =
	    c->as_kurrentdb && c->algorithms.n == 0 && is_rsa(k->algorithm);
	SHA256((unsigned char *)text, strlen(text), digest);
	k->fingerprint = be_get64(digest);
	is_usable = strcmp(k->algorithm->key_type, "OKP") == 0
			? import_edwards(k, jwk)
			: import_jwk(k, text);
	free(text);
	if (is_usable)
		k->id = xstrdup(jwt_text(jwk, "kid"));
	return is_usable;
}

struct key_set *
key_set_new(const json_t *keys, const struct conf_issuer *c)
{
	struct key_set *s = xcalloc(1, sizeof(*s));
	size_t i;

	atomic_init(&s->references, 1);
	for (i = 0; i < json_array_size(keys) && s->n < KEY_SET_MAX; i++)
		if (import_key(&s->keys[s->n], json_array_get(keys, i), c))
			s->n++;
	ERR_clear_error();
	return s;
}

struct key_set *
key_set_keep(struct key_set *s)
{
	atomic_fetch_add(&s->references, 1);
	return s;
}

void
key_set_free(struct key_set **sp)
{
	struct key_set *s = *sp;
	size_t i;

	*sp = NULL;
	if (s == NULL || atomic_fetch_sub(&s->references, 1) > 1)
		return;
	for (i = 0; i < s->n; i++) {
		free(s->keys[i].id);
		cjose_jwk_release(s->keys[i].jwk);
		EVP_PKEY_free(s->keys[i].edwards);
	}
	free(s);
}

size_t
key_set_count(const struct key_set *s)
{
	return s->n;
}

static bool
verify_edwards(EVP_PKEY *key, const struct jwt *t)
{
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	const bool is_valid =
	    ctx != NULL &&
	    EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, key) == 1 &&
	    EVP_DigestVerify(ctx, (const unsigned char *)t->signature.p,
		t->signature.n, (const unsigned char *)t->signed_part.p,
		t->signed_part.n) == 1;

	EVP_MD_CTX_free(ctx);
	return is_valid;
}

/* cjose checks neither a signature's length, nor the curve against "alg". */
static enum key_verdict
try_key(const struct public_key *k, const struct jwt *t)
{
	cjose_jws_t *jws;
	bool is_valid;

	if (k->algorithm != t->algorithm &&
	    !(k->takes_any_rsa && is_rsa(t->algorithm)))
		return KEY_OTHER_ALGORITHM;
	if (t->signature.n != k->signature_bytes)
		return KEY_BAD_SIGNATURE;
	if (k->edwards != NULL) {
		is_valid = verify_edwards(k->edwards, t);
	} else {
		jws = cjose_jws_import(t->text.p, t->text.n, NULL);
		is_valid = jws != NULL && cjose_jws_verify(jws, k->jwk, NULL);
		cjose_jws_release(jws);
	}
	ERR_clear_error();
	return is_valid ? KEY_VERIFIED : KEY_BAD_SIGNATURE;
}

enum key_verdict
key_set_verify(
    const struct key_set *s, const struct jwt *t, uint64_t *fingerprint)
{
	const char *id = jwt_text(t->header, "kid");
	enum key_verdict best = KEY_UNKNOWN, verdict;
	const struct public_key *k;
	int tries = 0;

	for (k = s->keys; k < s->keys + s->n && tries < MAX_TRIES; k++) {
		if (id[0] != '\0' && k->id[0] != '\0' && strcmp(id, k->id) != 0)
			continue;
		if ((verdict = try_key(k, t)) == KEY_VERIFIED) {
			*fingerprint = k->fingerprint;
			return verdict;
		}
		tries += verdict == KEY_BAD_SIGNATURE;
		if (verdict > best)
			best = verdict;
	}
	return best;
}

bool
key_set_has(const struct key_set *s, uint64_t fingerprint)
{
	size_t i;

	for (i = 0; i < s->n; i++)
		if (s->keys[i].fingerprint == fingerprint)
			return true;
	return false;
}
