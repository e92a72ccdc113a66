/*
 * protobuf - messages, as gRPC sends them: see protocol/.
 */
#ifndef STORE_EVENTS_PROTOBUF_H
#define STORE_EVENTS_PROTOBUF_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"
#include "lib/slice.h"
#include "protocol/streams.pb-c.h"

struct buf;
struct page;

/* Add a message, with its length in front; or bare, as others contain it. */
void protobuf_add(struct buf *, const ProtobufCMessage *);
void protobuf_add_bare(struct buf *, const ProtobufCMessage *);

/* Add an empty message, the response of a call without a result. */
void protobuf_add_empty(struct buf *);

/*
 * Parse a received message.  It lives in the page's memory, until that is
 * reset.  NULL: it is malformed, or page_take_failure() says why there was no
 * memory.  Without a meter it may use 16 MiB and a few times its own size.
 */
void *protobuf_read(
    const ProtobufCMessageDescriptor *, struct slice, struct page *);

/*
 * The size of the field with which these bytes begin, as its head declares it.
 * 0: the head is incomplete, or not that of a varint or of bytes with a number
 * from 1 to 15.
 */
uint64_t protobuf_field_size(struct slice);

/*
 * Go past a field that has a tag of one byte, and a length.  False: it is cut
 * off; *rest stays as it is.
 */
bool protobuf_skip_field(struct slice *rest);

/*
 * Consume the first message of *rest, without its length.  False: it is
 * incomplete, or is compressed; *rest stays as it is.
 */
bool protobuf_next(struct slice *rest, struct slice *message);

/* Bytes of a message that is sent, borrowed, and of one that came. */
ProtobufCBinaryData protobuf_bytes(struct slice);
struct slice protobuf_text(ProtobufCBinaryData);

/*
 * A GUID as a client wants to have it; uuid and bits are filled in, and text is
 * written to if it has to be.
 */
struct protobuf_guid {
	Pb__Uuid uuid;
	Pb__UuidBits bits;
	char text[GUID_TEXT_LEN + 1];
};
void protobuf_guid_set(
    struct protobuf_guid *, const struct guid *, bool as_bits);

/* A received GUID as text, with a buffer for it.  Empty: there is none. */
struct slice protobuf_guid_text(const Pb__Uuid *, char text[GUID_TEXT_LEN + 1]);

/* False: there is none, or its text is no GUID. */
bool protobuf_guid_read(struct guid *, const Pb__Uuid *);

/*
 * Clients read position 0 as "nothing yet", so theirs are one more than ours.
 */
#define WIRE_POSITION(ours) ((uint64_t)(ours) + 1)

/*
 * Our position of the first event that is not before a client's pair, which may
 * lie between two events: see fcgi/tcp/read.h.
 */
int64_t protobuf_to_position(uint64_t commit, uint64_t prepare);

#endif
