#include "config.h"

#include <endian.h>

#include "gateway/tcp/frame.h"

#define LENGTH 4
#define HEAD   18 /* command, flags and correlation id */

#define FLAG_CREDENTIALS 1u
#define FLAG_TRUSTED     2u

enum wire_type { WIRE_VARINT = 0, WIRE_BYTES = 2 };

static enum package_found
break_with(struct package *p, const char *sentence)
{
	p->payload = slice_str(sentence);
	return PACKAGE_BROKEN;
}

/* A text behind a byte with its length.  False: it is cut off. */
static bool
take_text(struct slice *rest, struct slice *text)
{
	if (rest->n == 0 || (unsigned char)rest->p[0] >= rest->n)
		return false;
	*text = slice(rest->p + 1, (unsigned char)rest->p[0]);
	*rest = slice_from(*rest, 1 + text->n);
	return true;
}

/*
 * A token stands behind its length, negated, in two bytes.  That looks like a
 * login which begins with a letter beyond ASCII, so a login is tried first.
 */
static enum package_found
take_credentials(struct package *p)
{
	struct slice rest = p->payload;

	p->has_credentials = true;
	if (take_text(&rest, &p->login) && take_text(&rest, &p->password)) {
		p->payload = rest;
		return PACKAGE_WHOLE;
	}
	if (p->payload.n < 2 || (unsigned char)p->payload.p[1] < 0x80)
		return break_with(
		    p, "The package ends in the middle of its credentials.");
	p->has_token = true;
	p->login = p->password = p->payload = slice("", 0);
	return PACKAGE_WHOLE;
}

enum package_found
package_take(struct package *p, struct slice *rest)
{
	const char *head;
	uint32_t n;

	*p = (struct package){0};
	if (rest->n < LENGTH)
		return PACKAGE_PART;
	memcpy(&n, rest->p, sizeof(n));
	n = le32toh(n);
	if (n < HEAD || n > PACKAGE_MOST)
		return break_with(p,
		    "This is not a package of Event Store's TCP protocol: "
		    "its length must be from 18 to 67108864 bytes.");
	if (rest->n - LENGTH < n)
		return PACKAGE_PART;
	head = rest->p + LENGTH;
	p->command = (unsigned char)head[0];
	p->payload = slice(head + HEAD, n - HEAD);
	*rest = slice_from(*rest, LENGTH + n);
	if (((unsigned char)head[1] & FLAG_CREDENTIALS) != 0 &&
	    take_credentials(p) == PACKAGE_BROKEN)
		return PACKAGE_BROKEN;
	memcpy(p->id.b, head + 2, sizeof(p->id.b));
	if (((unsigned char)head[1] & FLAG_TRUSTED) != 0)
		return break_with(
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

/* False: it is cut off, or longer than 64 bits are. */
static bool
take_varint(struct slice *rest, uint64_t *n)
{
	unsigned int shift;
	unsigned char c;

	*n = 0;
	for (shift = 0; shift < 64 && rest->n > 0; shift += 7) {
		c = (unsigned char)rest->p[0];
		*rest = slice_from(*rest, 1);
		*n |= (uint64_t)(c & 0x7f) << shift;
		if (c < 0x80)
			return true;
	}
	return false;
}

/* The protocol's messages have only these two types of fields. */
struct package_field
package_find(struct slice rest, unsigned int tag)
{
	struct package_field f = {0};
	uint64_t key, n;

	while (take_varint(&rest, &key) && take_varint(&rest, &n)) {
		f = (struct package_field){.number = n};
		if ((key & 7) == WIRE_BYTES && n <= rest.n)
			f = (struct package_field){.text = slice(rest.p, n)};
		else if ((key & 7) != WIRE_VARINT)
			break;
		if (key >> 3 == tag)
			return f;
		rest = slice_from(rest, f.text.n);
	}
	return (struct package_field){0};
}

void
package_add_number(struct buf *b, unsigned int tag, uint64_t n)
{
	assert(tag < 16);
	buf_add_char(b, (char)(tag << 3 | WIRE_VARINT));
	for (; n >= 0x80; n >>= 7)
		buf_add_char(b, (char)(n | 0x80));
	buf_add_char(b, (char)n);
}
