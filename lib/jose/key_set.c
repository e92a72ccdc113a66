#include "config.h"

#include <cjose/jws.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/alloc.h"
#include "lib/be.h"
#include "lib/config/issuers.h"
#include "lib/jose/algorithm.h"
#include "lib/jose/jwt.h"
#include "lib/jose/key_set.h"

#define MIN_RSA_BITS        2048
#define MAX_RSA_BITS        8192
#define MIN_DOTNET_RSA_BITS 1024
#define MAX_DOTNET_RSA_BITS 16384
#define MAX_TRIES           8 /* keys for a token that names none */

struct public_key {
	char *id; /* may be empty */
	const struct jose_algorithm *algorithm;
	bool takes_any_rsa; /* algorithm, as in KurrentDB */
	size_t signature_bytes;
	uint64_t fingerprint;
	cjose_jwk_t *jwk; /* one of these two is set */
	EVP_PKEY *pkey;
};

struct key_set {
	atomic_uint references;
	bool as_kurrentdb;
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
		k->pkey = EVP_PKEY_new_raw_public_key(
		    EVP_PKEY_ED25519, NULL, (unsigned char *)x.p, x.n);
	buf_fini(&x);
	k->signature_bytes = 64;
	return k->pkey != NULL;
}

/* The caller frees it; may be NULL. */
static BIGNUM *
read_big_number(const json_t *jwk, const char *member)
{
	struct buf bytes = {0};
	BIGNUM *number = NULL;

	if (jwt_base64_decode(&bytes, slice_str(jwt_text(jwk, member))) &&
	    !buf_failed(&bytes) && bytes.n > 0)
		number =
		    BN_bin2bn((unsigned char *)bytes.p, (int)bytes.n, NULL);
	buf_fini(&bytes);
	return number;
}

/* NULL: the numbers are no key. */
static EVP_PKEY *
make_rsa_key(const json_t *jwk)
{
	BIGNUM *n = read_big_number(jwk, "n"), *e = read_big_number(jwk, "e");
	EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
	OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
	OSSL_PARAM *params = NULL;
	EVP_PKEY *key = NULL;

	if (n != NULL && e != NULL && ctx != NULL && builder != NULL &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
	    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) == 1 &&
	    (params = OSSL_PARAM_BLD_to_param(builder)) != NULL &&
	    EVP_PKEY_fromdata_init(ctx) == 1)
		EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params);
	OSSL_PARAM_free(params);
	OSSL_PARAM_BLD_free(builder);
	EVP_PKEY_CTX_free(ctx);
	BN_free(e);
	BN_free(n);
	return key;
}

static bool
import_rsa(struct public_key *k, const json_t *jwk, bool as_kurrentdb)
{
	size_t bits;

	if ((k->pkey = make_rsa_key(jwk)) == NULL)
		return false;
	k->signature_bytes = (size_t)EVP_PKEY_get_size(k->pkey);
	bits = 8 * k->signature_bytes;
	if (as_kurrentdb
		? bits >= MIN_DOTNET_RSA_BITS && bits <= MAX_DOTNET_RSA_BITS
		: bits >= MIN_RSA_BITS && bits <= MAX_RSA_BITS)
		return true;
	EVP_PKEY_free(k->pkey);
	return false;
}

/* OpenSSL refuses a point that is not on its curve (RFC 8725, 3.4). */
static bool
import_ecdsa(struct public_key *k, const char *text)
{
	if ((k->jwk = cjose_jwk_import(text, strlen(text), NULL)) == NULL)
		return false;
	k->signature_bytes = (cjose_jwk_get_keysize(k->jwk, NULL) + 7) / 8 * 2;
	return true;
}

/*
 * In Base64url, although some providers write plain Base64.  NULL: it is
 * neither, and cjose would abort on a misplaced "=".
 */
static json_t *
copy_key_number(const json_t *jwk, const char *member)
{
	char *text = xstrdup(jwt_text(jwk, member));
	size_t i, n = strlen(text);
	struct buf bytes = {0};
	json_t *copy = NULL;

	while (n > 0 && text[n - 1] == '=')
		n--;
	for (i = 0; i < n; i++)
		if (text[i] == '+' || text[i] == '/')
			text[i] = text[i] == '+' ? '-' : '_';
	if (jwt_base64_decode(&bytes, slice(text, n)) && !buf_failed(&bytes))
		copy = json_stringn(text, n);
	buf_fini(&bytes);
	free(text);
	return copy;
}

/* Only the members that define the key.  The caller drops it; may be NULL. */
static json_t *
copy_public_part(const json_t *jwk)
{
	return json_pack("{ss ss so so so so}", "kty", jwt_text(jwk, "kty"),
	    "crv", jwt_text(jwk, "crv"), "n", copy_key_number(jwk, "n"), "e",
	    copy_key_number(jwk, "e"), "x", copy_key_number(jwk, "x"), "y",
	    copy_key_number(jwk, "y"));
}

static bool
import_public_part(struct public_key *k, const json_t *part, bool as_kurrentdb)
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	char *text = json_dumps(part, JSON_COMPACT);
	bool is_usable;

	if (text == NULL)
		return false;
	SHA256((unsigned char *)text, strlen(text), digest);
	k->fingerprint = be_get64(digest);
	if (is_rsa(k->algorithm))
		is_usable = import_rsa(k, part, as_kurrentdb);
	else if (strcmp(k->algorithm->key_type, "OKP") == 0)
		is_usable = import_edwards(k, part);
	else
		is_usable = import_ecdsa(k, text);
	free(text);
	return is_usable;
}

static bool
import_key(struct public_key *k, const json_t *jwk, const struct conf_issuer *c)
{
	json_t *part;
	bool is_usable;

	*k = (struct public_key){
	    .takes_any_rsa = c->as_kurrentdb && c->algorithms.n == 0 &&
			     jwt_text(jwk, "n")[0] != '\0'};
	if (k->takes_any_rsa)
		k->algorithm = jose_algorithm_find("RS256");
	else if (is_for_signatures(jwk))
		k->algorithm = choose_algorithm(jwk, &c->algorithms);
	if (k->algorithm == NULL || (part = copy_public_part(jwk)) == NULL)
		return false;
	if ((is_usable = import_public_part(k, part, c->as_kurrentdb)))
		k->id = xstrdup(jwt_text(jwk, "kid"));
	json_decref(part);
	return is_usable;
}

struct key_set *
key_set_new(const json_t *keys, const struct conf_issuer *c)
{
	struct key_set *s = xcalloc(1, sizeof(*s));
	size_t i;

	atomic_init(&s->references, 1);
	s->as_kurrentdb = c->as_kurrentdb;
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
		EVP_PKEY_free(s->keys[i].pkey);
	}
	free(s);
}

size_t
key_set_count(const struct key_set *s)
{
	return s->n;
}

/* The name of an RSA algorithm has its padding and its digest, as in PS256. */
static bool
begin_verifying(EVP_MD_CTX *ctx, EVP_PKEY *key, const struct jose_algorithm *a)
{
	EVP_PKEY_CTX *options;
	char digest[16];

	if (!is_rsa(a))
		return EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, key) == 1;
	snprintf(digest, sizeof(digest), "SHA%s", a->name + 2);
	if (EVP_DigestVerifyInit_ex(
		ctx, &options, digest, NULL, NULL, key, NULL) != 1)
		return false;
	return a->name[0] != 'P' ||
	       (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) ==
		       1 &&
		   EVP_PKEY_CTX_set_rsa_pss_saltlen(
		       options, RSA_PSS_SALTLEN_DIGEST) == 1);
}

static bool
verify_by_openssl(EVP_PKEY *key, const struct jwt *t)
{
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	const bool is_valid =
	    ctx != NULL && begin_verifying(ctx, key, t->algorithm) &&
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
	if (k->pkey != NULL) {
		is_valid = verify_by_openssl(k->pkey, t);
	} else {
		jws = cjose_jws_import(t->text.p, t->text.n, NULL);
		is_valid = jws != NULL && cjose_jws_verify(jws, k->jwk, NULL);
		cjose_jws_release(jws);
	}
	ERR_clear_error();
	return is_valid ? KEY_VERIFIED : KEY_BAD_SIGNATURE;
}

/* An empty id fits every key. */
static enum key_verdict
try_keys(const struct key_set *s, const struct jwt *t, const char *id,
    uint64_t *fingerprint)
{
	const int max_tries = s->as_kurrentdb ? KEY_SET_MAX : MAX_TRIES;
	enum key_verdict best = KEY_UNKNOWN, verdict;
	const struct public_key *k;
	int tries = 0;

	for (k = s->keys; k < s->keys + s->n && tries < max_tries; k++) {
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

enum key_verdict
key_set_verify(
    const struct key_set *s, const struct jwt *t, uint64_t *fingerprint)
{
	const enum key_verdict verdict =
	    try_keys(s, t, jwt_text(t->header, "kid"), fingerprint);

	if (verdict == KEY_UNKNOWN && s->as_kurrentdb &&
	    try_keys(s, t, "", fingerprint) == KEY_VERIFIED)
		return KEY_VERIFIED;
	return verdict;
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
