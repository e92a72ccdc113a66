#include "config.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "fcgi/auth/credentials.h"
#include "fcgi/auth/trusted.h"
#include "fcgi/http/response.h"
#include "fcgi/server/header.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "lib/identity.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

#define TEXT_MAX 4096

static bool
is_blank(char c)
{
	return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool
parse(struct basic *b, struct slice header)
{
	size_t n;

	return basic_decode(b, header, &n) && basic_split(b, n);
}

/* Encoded again it is what was sent, but for blanks. */
static void
check_letters(const struct basic *b, struct slice header)
{
	const char *text = (const char *)b->text, *p;
	size_t n = b->login.n + 1 + b->password.n;
	char again[BASE64_ENCODE_RAW_LENGTH(sizeof(b->text))], *q = again;

	assert(b->login.p == text && b->password.p == text + b->login.n + 1);
	assert(n <= sizeof(b->text) && text[b->login.n] == ':');
	assert(memchr(b->login.p, ':', b->login.n) == NULL);
	base64_encode_raw(again, n, b->text);
	for (p = header.p + 6; p < header.p + header.n; p++) {
		if (is_blank(*p))
			continue;
		assert(q < again + BASE64_ENCODE_RAW_LENGTH(n) && *q == *p);
		q++;
	}
	assert(q == again + BASE64_ENCODE_RAW_LENGTH(n));
}

/* What is encoded is read, whatever its bytes. */
static void
check_round_trip(struct slice s)
{
	char header[6 + BASE64_ENCODE_RAW_LENGTH(BASIC_MAX)] = "bAsIc ";
	size_t n = s.n < BASIC_MAX ? s.n : BASIC_MAX;
	struct basic b;
	bool has_colon = memchr(s.p, ':', n) != NULL;

	base64_encode_raw(header + 6, n, (const uint8_t *)s.p);
	assert(parse(&b, slice(header, 6 + BASE64_ENCODE_RAW_LENGTH(n))) ==
	       has_colon);
	assert(!has_colon || memcmp(b.text, s.p, n) == 0);
	basic_wipe(&b);
}

/* A trusted login is not empty, nor is a group; the login is the first role. */
static void
check_trusted(struct slice s)
{
	struct address front = {{0}};
	const struct conf conf = {.trusted_auth = {&front, 1}};
	struct server server = {.conf = &conf};
	struct request r = {.server = &server, .protocol = &http_protocol};
	struct slice role;
	size_t i;

	address_parse(&front, slice_str("10.0.0.1"));
	r.headers[HEADER_REMOTE_ADDRESS] = slice_str("10.0.0.1");
	r.headers[HEADER_ES_TRUSTED_AUTH] = s;
	if (trusted_has_header(&r) && trusted_sign_in(&r)) {
		assert(identity_login(r.who).n > 0);
		for (i = 1; identity_role(r.who, i, &role); i++)
			assert(
			    role.n > 0 && memchr(role.p, ',', role.n) == NULL);
	}
	identity_free(&r.who);
	failure_reset(&r.failure);
	reply_fini(&r.reply);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
	struct slice s = slice(n == 0 ? "" : (const char *)data, n);
	struct basic b;

	if (n > TEXT_MAX)
		return 0;
	if (parse(&b, s))
		check_letters(&b, s);
	basic_wipe(&b);
	check_round_trip(s);
	check_trusted(s);
	return 0;
}
