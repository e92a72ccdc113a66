#include "config.h"

#include <endian.h>
#include <stdlib.h>

#include "gateway/tcp/frame.h"

#define LENGTH 4
#define HEAD   18 /* command, flags and correlation id */

#define FLAG_CREDENTIALS 1u
#define FLAG_TRUSTED     2u

/*
 * Memory for unpacking, besides a copy of the payload.  It is bounded because
 * protobuf-c takes about 60 bytes for a field that may have only two.
 */
#define UNPACK_OVERHEAD_MAX ((size_t)4 << 20)

static enum package_found
fail_package(struct package *p, const char *sentence)
{
	p->payload = slice_str(sentence);
	return PACKAGE_BROKEN;
}

/* A text behind a byte with its length.  False: it is cut off. */
static bool
parse_text(struct slice *rest, struct slice *text)
{
	if (rest->n == 0 || (unsigned char)rest->p[0] >= rest->n)
		return false;
	*text = slice(rest->p + 1, (unsigned char)rest->p[0]);
	*rest = slice_from(*rest, 1 + text->n);
	return true;
}

/*
 * A token stands behind its length, negated, in two bytes.  A login that begins
 * with a letter beyond ASCII looks the same, but its next byte is not ASCII.
 */
static bool
parse_token(struct slice *rest, struct slice *token)
{
	const unsigned char *p = (const unsigned char *)rest->p;
	size_t n;

	if (rest->n < 3 || p[1] < 0x80 || p[2] >= 0x80 ||
	    (n = 0x10000 - (size_t)(p[1] << 8 | p[0])) > rest->n - 2)
		return false;
	*token = slice(p + 2, n);
	*rest = slice_from(*rest, 2 + n);
	return true;
}

static enum package_found
parse_credentials(struct package *p)
{
	p->has_credentials = true;
	if (parse_token(&p->payload, &p->token) ||
	    (parse_text(&p->payload, &p->login) &&
		parse_text(&p->payload, &p->password)))
		return PACKAGE_WHOLE;
	return fail_package(
	    p, "The package ends in the middle of its credentials.");
}

enum package_found
package_parse(struct package *p, struct slice *rest)
{
	const char *head;
	uint32_t n;

	*p = (struct package){0};
	if (rest->n < LENGTH)
		return PACKAGE_PART;
	memcpy(&n, rest->p, sizeof(n));
	n = le32toh(n);
	if (n < HEAD || n > PACKAGE_MAX)
		return fail_package(p,
		    "This is not a package of Event Store's TCP protocol: "
		    "its length must be from 18 to 67108864 bytes.");
	if (rest->n - LENGTH < n)
		return PACKAGE_PART;
	head = rest->p + LENGTH;
	p->command = (unsigned char)head[0];
	p->payload = slice(head + HEAD, n - HEAD);
	*rest = slice_from(*rest, LENGTH + n);
	if (((unsigned char)head[1] & FLAG_CREDENTIALS) != 0 &&
	    parse_credentials(p) == PACKAGE_BROKEN)
		return PACKAGE_BROKEN;
	memcpy(p->id.b, head + 2, sizeof(p->id.b));
	if (((unsigned char)head[1] & FLAG_TRUSTED) != 0)
		return fail_package(
		    p, "A client cannot mark its writes as trusted.");
	return PACKAGE_WHOLE;
}

void
package_keep_rest(struct buf *kept, struct slice rest)
{
	if (buf_failed(kept) || rest.n == kept->n)
		return;
	if (rest.n == 0) {
		buf_fini(kept);
	} else if (kept->n == 0) {
		buf_add_slice(kept, rest);
	} else {
		memmove(kept->p, rest.p, rest.n);
		kept->n = rest.n;
	}
}

void
package_add(struct buf *b, unsigned int command, const struct correlation *id,
    struct slice payload)
{
	uint32_t n = htole32((uint32_t)(HEAD + payload.n));

	buf_add(b, &n, sizeof(n));
	buf_add_char(b, (char)command);
	buf_add_char(b, 0);
	buf_add(b, id->b, sizeof(id->b));
	buf_add_slice(b, payload);
}

static void *
allocate_within(void *budget, size_t n)
{
	size_t *left = budget;

	if (n > *left)
		return NULL;
	*left -= n;
	return malloc(n);
}

static void
release(void *budget, void *p)
{
	(void)budget;
	free(p);
}

/*
 * Clients put numbers first, so short prefixes are tried before the whole
 * payload, of which protobuf-c would copy every event.  No number ends in a
 * byte with its high bit set.
 */
void *
package_unpack_field(const ProtobufCMessageDescriptor *type, struct slice s)
{
	bool is_number = type->fields[0].type != PROTOBUF_C_TYPE_BYTES;
	size_t n, budget = s.n + UNPACK_OVERHEAD_MAX;
	ProtobufCAllocator heap = {allocate_within, release, &budget};
	const uint8_t *p = (const uint8_t *)s.p;
	void *m;

	for (n = 2; is_number && n <= NUMBER_FIELD_MAX && n < s.n; n++)
		if (p[n - 1] < 0x80 &&
		    (m = protobuf_c_message_unpack(type, &heap, n, p)) != NULL)
			return m;
	return protobuf_c_message_unpack(type, &heap, s.n, p);
}
