#include "config.h"

#include <sys/param.h>

#include "lib/be.h"
#include "lib/buf.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

#define HEAD 5 /* a zero, since it is not compressed, and the length */

#define LENGTH_BYTES 5 /* maximum size of a field's length */

#define VARINT_BYTES 10

enum { WIRE_VARINT = 0, WIRE_BYTES = 2 };

/*
 * The memory that a message may use: a multiple of its size, plus a constant.
 * An event without data takes more than five times its bytes.  The rest is
 * enough for 256 KiB of the smallest parts, such as the ids of an ack.
 */
#define MAX_GROWTH 6
#define MAX_PARTS  ((size_t)16 << 20)

void
protobuf_add(struct buf *b, const ProtobufCMessage *m)
{
	size_t n = protobuf_c_message_get_packed_size(m);
	uint8_t *to = (uint8_t *)buf_room(b, HEAD + n);

	if (to == NULL)
		return;
	to[0] = 0;
	be_put32(to + 1, (uint32_t)n);
	protobuf_c_message_pack(m, to + HEAD);
	buf_end(b, (char *)to + HEAD + n);
}

void
protobuf_add_bare(struct buf *b, const ProtobufCMessage *m)
{
	size_t n = protobuf_c_message_get_packed_size(m);
	uint8_t *to = (uint8_t *)buf_room(b, n);

	if (to == NULL)
		return;
	protobuf_c_message_pack(m, to);
	buf_end(b, (char *)to + n);
}

void
protobuf_add_empty(struct buf *b)
{
	const Pb__Nothing empty = PB__NOTHING__INIT;

	protobuf_add(b, &empty.base);
}

static void *
allocate(void *page, size_t n)
{
	void *p;
	enum err e = page_alloc(page, n, &p);

	if (e == ERR_OK)
		return p;
	page_note_failure(page, e);
	return NULL;
}

/* All of it goes at once, with the page. */
static void
free_nothing(void *page, void *p)
{
	(void)page;
	(void)p;
}

void *
protobuf_read(
    const ProtobufCMessageDescriptor *kind, struct slice s, struct page *pg)
{
	ProtobufCAllocator allocator = {allocate, free_nothing, pg};
	size_t limit = page_bytes(pg) + MAX_GROWTH * s.n + MAX_PARTS;
	void *m;

	page_limit(pg, MIN(limit, PAGE_MAX_BYTES));
	m = protobuf_c_message_unpack(
	    kind, &allocator, s.n, (const uint8_t *)s.p);
	page_limit(pg, PAGE_MAX_BYTES);
	return m;
}

uint64_t
protobuf_field_size(struct slice s)
{
	const unsigned char *p = (const unsigned char *)s.p;
	size_t i, max;
	uint64_t n = 0;
	int type;

	if (s.n == 0 || p[0] >= 0x80 || p[0] >> 3 == 0)
		return 0;
	if ((type = p[0] & 7) != WIRE_VARINT && type != WIRE_BYTES)
		return 0;
	max = type == WIRE_BYTES ? LENGTH_BYTES : VARINT_BYTES;
	for (i = 1; i < s.n && i <= max; i++) {
		n |= (uint64_t)(p[i] & 0x7f) << 7 * (i - 1);
		if (p[i] < 0x80)
			return i + 1 + (type == WIRE_BYTES ? n : 0);
	}
	return 0;
}

bool
protobuf_skip_field(struct slice *rest)
{
	uint64_t n = protobuf_field_size(*rest);

	if (n == 0 || n > rest->n)
		return false;
	*rest = slice_from(*rest, (size_t)n);
	return true;
}

bool
protobuf_next(struct slice *rest, struct slice *message)
{
	size_t n;

	if (rest->n < HEAD || rest->p[0] != 0)
		return false;
	n = be_get32((const unsigned char *)rest->p + 1);
	if (n > rest->n - HEAD)
		return false;
	*message = slice(rest->p + HEAD, n);
	*rest = slice_from(*rest, HEAD + n);
	return true;
}

ProtobufCBinaryData
protobuf_bytes(struct slice s)
{
	return (ProtobufCBinaryData){s.n, (uint8_t *)(uintptr_t)s.p};
}

struct slice
protobuf_text(ProtobufCBinaryData d)
{
	return slice(d.data, d.len);
}

void
protobuf_guid_set(struct protobuf_guid *m, const struct guid *id, bool as_bits)
{
	m->uuid = (Pb__Uuid)PB__UUID__INIT;
	if (as_bits) {
		m->bits = (Pb__UuidBits)PB__UUID_BITS__INIT;
		m->bits.high = (int64_t)be_get64(id->b);
		m->bits.low = (int64_t)be_get64(id->b + 8);
		m->uuid.value_case = PB__UUID__VALUE_BITS;
		m->uuid.bits = &m->bits;
		return;
	}
	guid_print(m->text, id);
	m->uuid.value_case = PB__UUID__VALUE_TEXT;
	m->uuid.text = protobuf_bytes(slice(m->text, GUID_TEXT_LEN));
}

bool
protobuf_guid_read(struct guid *id, const Pb__Uuid *uuid)
{
	if (uuid != NULL && uuid->value_case == PB__UUID__VALUE_TEXT)
		return guid_parse(id, protobuf_text(uuid->text));
	if (uuid == NULL || uuid->value_case != PB__UUID__VALUE_BITS)
		return false;
	be_put64(id->b, (uint64_t)uuid->bits->high);
	be_put64(id->b + 8, (uint64_t)uuid->bits->low);
	return true;
}

struct slice
protobuf_guid_text(const Pb__Uuid *uuid, char text[GUID_TEXT_LEN + 1])
{
	struct guid id;

	if (uuid != NULL && uuid->value_case == PB__UUID__VALUE_TEXT)
		return protobuf_text(uuid->text);
	if (!protobuf_guid_read(&id, uuid))
		return slice("", 0);
	guid_print(text, &id);
	return slice(text, GUID_TEXT_LEN);
}

int64_t
protobuf_to_position(uint64_t commit, uint64_t prepare)
{
	if (commit > INT64_MAX)
		commit = INT64_MAX;
	return (int64_t)commit - (commit > 0 && prepare <= commit);
}
