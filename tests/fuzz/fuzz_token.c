/*
 * An input is a token; or three lines of JSON: a header, claims and a JWK Set,
 * since Base64 would hide their structure from the fuzzer.
 */
#include "config.h"

#include <assert.h>
#include <stdint.h>

#include "fcgi/auth/tokens/claims.h"
#include "lib/config/issuers.h"
#include "lib/identity.h"
#include "lib/jose/jwt.h"
#include "lib/jose/key_set.h"
#include "lib/json/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const struct conf_issuer *
issuer(void)
{
	static const char text[] =
	    "[{\"name\":\"a\",\"issuer\":\"https://a\",\"audience\":\"rill\","
	    "\"roles_claim\":[\"roles\",\"a.b.c\",\"scope\"]}]";
	static struct conf_issuers all;
	struct conf_fault fault;

	if (all.n == 0)
		conf_type_issuers.read_section(&all,
		    (struct json_value){JSON_KIND_ARRAY, slice_str(text)},
		    &fault);
	return all.items;
}

/* Only the login looks like one. */
static void
check_claims(const struct jwt *t)
{
	struct identity *who = NULL;
	struct token_refusal why;
	struct slice role;
	int64_t expires;
	size_t i;

	if (claims_check(t, issuer(), &expires, &why))
		assert(
		    expires > 0 && json_object_get(t->claims, "aud") != NULL);
	if (claims_identify(t, issuer(), &who, &why))
		for (i = 0; identity_role(who, i, &role); i++)
			assert(identity_is_token_name(role) == (i == 0));
	identity_free(&who);
}

/* A signature has one spelling. */
static void
check_token(struct slice text, const struct key_set *keys)
{
	struct buf again = {0};
	uint64_t fingerprint;
	struct jwt t;

	if (jwt_parse(&t, text) == NULL) {
		jwt_base64_encode(&again, buf_slice(&t.signature));
		assert(slice_eq(
		    buf_slice(&again), slice_from(text, t.signed_part.n + 1)));
		assert(key_set_verify(keys, &t, &fingerprint) != KEY_VERIFIED);
		check_claims(&t);
	}
	jwt_fini(&t);
	buf_fini(&again);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	const struct slice input = slice(n == 0 ? "" : (const char *)data, n);
	struct slice rest = input;
	struct buf token = {0};
	char signature[256];
	struct key_set *keys;
	json_t *set;
	int i;

	for (i = 0; i < 2; i++) {
		jwt_base64_encode(&token, slice_take(&rest, '\n'));
		buf_add_char(&token, '.');
	}
	memset(signature, 7, sizeof(signature));
	jwt_base64_encode(&token, slice(signature, n % 2 == 0 ? 64 : 256));
	set = json_loadb(rest.p, rest.n, 0, NULL);
	keys = key_set_new(json_object_get(set, "keys"), issuer());
	check_token(input, keys);
	check_token(buf_slice(&token), keys);
	key_set_free(&keys);
	json_decref(set);
	buf_fini(&token);
	return 0;
}
