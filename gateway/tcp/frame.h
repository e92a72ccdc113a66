/*
 * frame - what clients of Event Store's TCP protocol send, and are sent.
 *
 *   length 4 | command 1 | flags 1 | correlation id 16 | credentials | payload
 *
 * The length is that of the rest, little-endian.  Credentials are there if the
 * flags say so: a login and a password, each behind a byte with its length,
 * or a bearer token.
 */
#ifndef GATEWAY_TCP_FRAME_H
#define GATEWAY_TCP_FRAME_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "protocol/tcp.pb-c.h"

#define PACKAGE_MAX      ((size_t)64 << 20) /* bytes behind the length */
#define NUMBER_FIELD_MAX 11                 /* bytes of a key and a varint */

struct correlation {
	unsigned char b[16];
};

struct package {
	unsigned int command; /* see protocol/relay.h */
	struct correlation id;
	bool has_credentials;
	struct slice login, password;
	struct slice token; /* instead of those, unless it is empty */
	struct slice payload;
};

enum package_found {
	PACKAGE_PART, /* more must come; *rest stays as it is */
	PACKAGE_WHOLE,
	PACKAGE_BROKEN /* nothing behind it can be understood */
};

/*
 * Parse the first package off *rest, in which it stays.  Of one that is broken
 * the payload is a sentence that says why, and the id is the one to answer to.
 */
enum package_found package_parse(struct package *, struct slice *rest);

/*
 * Keep what is left of bytes that came, until more come.  If kept is not empty,
 * they were added to it, and rest is its end.
 */
void package_keep_rest(struct buf *kept, struct slice rest);

/* Add one without credentials. */
void package_add(struct buf *, unsigned int command, const struct correlation *,
    struct slice);

/*
 * Unpack one field of a payload, as a message that requires it and has no
 * other.  After a number that comes first, the rest need not be valid.
 * NULL: the field is missing, or the payload is malformed or has too many
 * fields.  Pair with protobuf_c_message_free_unpacked(m, NULL).
 */
void *package_unpack_field(const ProtobufCMessageDescriptor *, struct slice);

#endif
