#include "config.h"

#include <ctype.h>
#include <nettle/base64.h>

#include "lib/jose/algorithm.h"
#include "lib/jose/jwt.h"
#include "lib/json/json.h"

/* nettle skips blanks, and wants the padding. */
bool
jwt_base64_decode(struct buf *out, struct slice text)
{
	char *to = buf_room(out, BASE64_DECODE_LENGTH(text.n) + 1);
	struct base64_decode_ctx ctx;
	size_t i, n = BASE64_DECODE_LENGTH(text.n);
	uint8_t none;

	for (i = 0; i < text.n; i++)
		if (text.p[i] == '=' || isspace((unsigned char)text.p[i]))
			return false;
	base64url_decode_init(&ctx);
	if (to == NULL || text.n % 4 == 1 ||
	    !base64_decode_update(&ctx, &n, (uint8_t *)to, text.n, text.p))
		return false;
	buf_end(out, to + n);
	for (i = text.n; i % 4 != 0; i++)
		if (base64_decode_single(&ctx, &none, '=') != 0)
			return false;
	return true;
}

void
jwt_base64_encode(struct buf *out, struct slice bytes)
{
	char *to = buf_room(out, BASE64_ENCODE_RAW_LENGTH(bytes.n) + 1);
	struct base64_encode_ctx ctx;
	size_t n;

	if (to == NULL)
		return;
	base64url_encode_init(&ctx);
	n = base64_encode_update(&ctx, to, bytes.n, (const uint8_t *)bytes.p);
	n += base64_encode_final(&ctx, to + n);
	buf_end(out, to + slice_find(slice(to, n), '='));
}

static json_t *
parse_object(struct slice text, bool is_loose)
{
	struct json_value v;

	if (!json_parse(&v, text, NULL) || v.kind != JSON_KIND_OBJECT)
		return NULL;
	return json_loadb(text.p, text.n,
	    (is_loose ? 0 : JSON_REJECT_DUPLICATES) | JSON_DECODE_INT_AS_REAL,
	    NULL);
}

json_t *
jwt_parse_object(struct slice text)
{
	return parse_object(text, false);
}

static json_t *
decode_object(struct slice part, bool is_loose)
{
	struct buf text = {0};
	json_t *object = NULL;

	if (jwt_base64_decode(&text, part) && !buf_failed(&text))
		object = parse_object(buf_slice(&text), is_loose);
	buf_fini(&text);
	return object;
}

const char *
jwt_text(const json_t *object, const char *member)
{
	const char *text = json_string_value(json_object_get(object, member));

	return text != NULL ? text : "";
}

static const char *
check_jose_header(struct jwt *t, bool is_loose)
{
	const char *name = jwt_text(t->header, "alg");

	if (t->signature.n == 0 || strcasecmp(name, "none") == 0)
		return "it is not signed";
	if ((t->algorithm = jose_algorithm_find(name)) == NULL && is_loose)
		t->algorithm = jose_algorithm_find_uri(name);
	if (t->algorithm == NULL)
		return "its algorithm is not one of " JOSE_ALGORITHM_NAMES;
	if (is_loose)
		return NULL;
	if (json_object_get(t->header, "crit") != NULL ||
	    json_object_get(t->header, "b64") != NULL ||
	    json_object_get(t->header, "zip") != NULL)
		return "its header asks for an extension that is not supported";
	return NULL;
}

static const char *
parse_token(struct jwt *t, struct slice text, bool is_loose)
{
	struct slice rest = text, header, claims;

	*t = (struct jwt){.text = text};
	if (text.n > (is_loose ? JWT_MAX_LOOSE_BYTES : JWT_MAX_BYTES))
		return "it is longer than 16384 bytes";
	header = slice_take(&rest, '.');
	claims = slice_take(&rest, '.');
	if (rest.p == NULL || slice_find(rest, '.') < rest.n)
		return "it is not a JWT of three parts; opaque and encrypted "
		       "tokens are not supported";
	t->signed_part = slice(text.p, header.n + 1 + claims.n);
	t->header = decode_object(header, is_loose);
	t->claims = decode_object(claims, is_loose);
	if (t->header == NULL || t->claims == NULL ||
	    !jwt_base64_decode(&t->signature, rest))
		return "it is malformed";
	return check_jose_header(t, is_loose);
}

const char *
jwt_parse(struct jwt *t, struct slice text)
{
	return parse_token(t, text, false);
}

const char *
jwt_parse_loosely(struct jwt *t, struct slice text)
{
	return parse_token(t, text, true);
}

void
jwt_fini(struct jwt *t)
{
	json_decref(t->header);
	json_decref(t->claims);
	if (t->signature.n > 0)
		explicit_bzero(t->signature.p, t->signature.n);
	buf_fini(&t->signature);
}

const json_t *
jwt_claim(const json_t *claims, const char *path)
{
	const json_t *found = json_object_get(claims, path), *inner;
	const char *dot = strchr(path, '.');

	for (; found == NULL && dot != NULL; dot = strchr(dot + 1, '.')) {
		inner = json_object_getn(claims, path, (size_t)(dot - path));
		if (json_is_object(inner))
			found = jwt_claim(inner, dot + 1);
	}
	return found;
}
