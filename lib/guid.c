#include "config.h"

#include <nettle/sha1.h>
#include <string.h>
#include <uuid/uuid.h>

#include "lib/guid.h"
#include "lib/hex.h"

#define GUID_HEX_LEN 32

static bool
is_hyphen_place(size_t i)
{
	return i == 8 || i == 13 || i == 18 || i == 23;
}

/* text without the braces or parentheses that may stand around it. */
static struct slice
unwrap(struct slice text)
{
	if (text.n < 2)
		return text;
	if ((text.p[0] == '{' && text.p[text.n - 1] == '}') ||
	    (text.p[0] == '(' && text.p[text.n - 1] == ')'))
		return slice(text.p + 1, text.n - 2);
	return text;
}

bool
guid_parse(struct guid *g, struct slice text)
{
	struct guid out = {{0}};
	size_t i, at = 0;
	int byte;

	text = unwrap(text);
	if (text.n != GUID_TEXT_LEN && text.n != GUID_HEX_LEN)
		return false;
	for (i = 0; i < sizeof(out.b); i++, at += 2) {
		if (text.n == GUID_TEXT_LEN && is_hyphen_place(at) &&
		    text.p[at++] != '-')
			return false;
		if ((byte = hex_byte(text.p + at)) < 0)
			return false;
		out.b[i] = (unsigned char)byte;
	}
	*g = out;
	return true;
}

void
guid_print(char out[GUID_TEXT_LEN + 1], const struct guid *g)
{
	static const char hex[] = "0123456789abcdef";
	size_t i, n = 0;

	for (i = 0; i < sizeof(g->b); i++) {
		if (is_hyphen_place(n))
			out[n++] = '-';
		out[n++] = hex[g->b[i] >> 4];
		out[n++] = hex[g->b[i] & 15];
	}
	out[n] = '\0';
}

bool
guid_is_zero(const struct guid *g)
{
	static const struct guid zero;

	return guid_cmp(g, &zero) == 0;
}

int
guid_cmp(const struct guid *a, const struct guid *b)
{
	return memcmp(a->b, b->b, sizeof(a->b));
}

void
guid_random(struct guid *g)
{
	uuid_generate_random(g->b);
}

/* RFC 9562, version 5.  The SHA-1 of libuuid is four times as slow. */
void
guid_from_name(struct guid *g, struct slice name)
{
	/* The namespace is one of our own, made once at random. */
	static const uuid_t space = {0x5b, 0x0d, 0x6c, 0x61, 0x8e, 0x0c, 0x4f,
	    0x7b, 0x9b, 0x3c, 0x53, 0x0a, 0x61, 0x77, 0x2e, 0x90};
	struct sha1_ctx sha;

	sha1_init(&sha);
	sha1_update(&sha, sizeof(space), space);
	sha1_update(&sha, name.n, (const uint8_t *)name.p);
	sha1_digest(&sha, sizeof(g->b), g->b);
	g->b[6] = (g->b[6] & 0x0f) | 0x50;
	g->b[8] = (g->b[8] & 0x3f) | 0x80;
}
