#include "config.h"

#include <sys/param.h>

#include "fcgi/grpc/messages/read_event.h"
#include "lib/be.h"
#include "lib/buf.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

#define PREFIX 5 /* a zero, since it is not compressed, and the length */

/* Field tags, as protocol/streams.proto and groups.proto number them. */
#define NUMBER(field) ((field) << 3)
#define BYTES(field)  ((field) << 3 | 2)
enum tag {
	RESPONSE_EVENT = BYTES(1),
	ENTRY_EVENT = BYTES(1),
	ENTRY_LINK = BYTES(2),
	ENTRY_POSITION = NUMBER(3),
	ENTRY_RETRIES = NUMBER(5),
	RECORDED_ID = BYTES(1),
	RECORDED_STREAM = BYTES(2),
	RECORDED_NUMBER = NUMBER(3),
	RECORDED_PREPARE = NUMBER(4),
	RECORDED_COMMIT = NUMBER(5),
	RECORDED_PAIR = BYTES(6),
	RECORDED_METADATA = BYTES(7),
	RECORDED_DATA = BYTES(8),
	RECORDED_FLAGS = NUMBER(1000),
	ID_BITS = BYTES(1),
	ID_TEXT = BYTES(2),
	BITS_HIGH = NUMBER(1),
	BITS_LOW = NUMBER(2),
	STREAM_NAME = BYTES(3),
	PAIR_KEY = BYTES(1),
	PAIR_VALUE = BYTES(2)
};

/* What a RecordedEvent is made of. */
struct recorded {
	const struct event *event; /* NULL: the message has none */
	struct slice stream, type, content_type;
	bool with_flags;
	size_t size, id_size, created_size;
	uint8_t id[2 + GUID_TEXT_LEN + 1]; /* a Uuid */
	char created[BUF_INT_SIZE];
	struct buf scratch; /* see event_type_as_utf8() */
};

/*
 * Each put_x() writes at p and returns the end; size_x() is how many bytes that
 * takes.  A field that is not in a oneof is left out if it is zero or empty.
 */

static inline size_t
size_varint(uint64_t v)
{
	size_t n = 1;

	for (; v > 0x7f; v >>= 7)
		n++;
	return n;
}

static inline uint8_t *
put_varint(uint8_t *p, uint64_t v)
{
	for (; v > 0x7f; v >>= 7)
		*p++ = (uint8_t)(v | 0x80);
	*p++ = (uint8_t)v;
	return p;
}

/* A tag with its number, or with the length of what follows. */
static inline size_t
size_field(enum tag tag, uint64_t v)
{
	return size_varint(tag) + size_varint(v);
}

static inline uint8_t *
put_field(uint8_t *p, enum tag tag, uint64_t v)
{
	return put_varint(put_varint(p, tag), v);
}

static inline size_t
size_number(enum tag tag, uint64_t v)
{
	return v == 0 ? 0 : size_field(tag, v);
}

static inline uint8_t *
put_number(uint8_t *p, enum tag tag, uint64_t v)
{
	return v == 0 ? p : put_field(p, tag, v);
}

/* A message of n bytes within another. */
static inline size_t
size_part(enum tag tag, size_t n)
{
	return size_field(tag, n) + n;
}

static inline size_t
size_bytes(enum tag tag, size_t n)
{
	return n == 0 ? 0 : size_part(tag, n);
}

static inline uint8_t *
put_bytes(uint8_t *p, enum tag tag, struct slice s)
{
	if (s.n == 0)
		return p;
	p = put_field(p, tag, s.n);
	memcpy(p, s.p, s.n);
	return p + s.n;
}

static inline size_t
size_in_pair(const char *key, size_t n)
{
	return size_bytes(PAIR_KEY, strlen(key)) + size_bytes(PAIR_VALUE, n);
}

static inline size_t
size_pair(const char *key, size_t n)
{
	return size_part(RECORDED_PAIR, size_in_pair(key, n));
}

static inline uint8_t *
put_pair(uint8_t *p, const char *key, struct slice value)
{
	p = put_field(p, RECORDED_PAIR, size_in_pair(key, value.n));
	p = put_bytes(p, PAIR_KEY, slice_str(key));
	return put_bytes(p, PAIR_VALUE, value);
}

/* As text it is followed by a NUL, after the end that is returned. */
static uint8_t *
put_id(uint8_t *p, const struct guid *id, bool as_bits)
{
	uint64_t high = be_get64(id->b), low = be_get64(id->b + 8);

	if (!as_bits) {
		p = put_field(p, ID_TEXT, GUID_TEXT_LEN);
		guid_print((char *)p, id);
		return p + GUID_TEXT_LEN;
	}
	p = put_field(p, ID_BITS,
	    size_number(BITS_HIGH, high) + size_number(BITS_LOW, low));
	return put_number(put_number(p, BITS_HIGH, high), BITS_LOW, low);
}

static size_t
size_recorded(const struct recorded *r)
{
	const struct event *ev = r->event;

	return size_bytes(RECORDED_ID, r->id_size) +
	       size_part(
		   RECORDED_STREAM, size_bytes(STREAM_NAME, r->stream.n)) +
	       size_number(RECORDED_NUMBER, (uint64_t)ev->number) +
	       size_number(RECORDED_PREPARE, WIRE_POSITION(ev->position)) +
	       size_number(RECORDED_COMMIT, WIRE_POSITION(ev->position)) +
	       size_pair("type", r->type.n) +
	       size_pair("content-type", r->content_type.n) +
	       size_pair("created", r->created_size) +
	       size_bytes(RECORDED_METADATA, ev->metadata.n) +
	       size_bytes(RECORDED_DATA, ev->data.n) +
	       (r->with_flags ? size_field(RECORDED_FLAGS, ev->flags) : 0);
}

static uint8_t *
put_recorded(uint8_t *p, enum tag tag, const struct recorded *r)
{
	const struct event *ev = r->event;

	p = put_field(p, tag, r->size);
	p = put_bytes(p, RECORDED_ID, slice(r->id, r->id_size));
	p = put_field(p, RECORDED_STREAM, size_bytes(STREAM_NAME, r->stream.n));
	p = put_bytes(p, STREAM_NAME, r->stream);
	p = put_number(p, RECORDED_NUMBER, (uint64_t)ev->number);
	p = put_number(p, RECORDED_PREPARE, WIRE_POSITION(ev->position));
	p = put_number(p, RECORDED_COMMIT, WIRE_POSITION(ev->position));
	p = put_pair(p, "type", r->type);
	p = put_pair(p, "content-type", r->content_type);
	p = put_pair(p, "created", slice(r->created, r->created_size));
	p = put_bytes(p, RECORDED_METADATA, ev->metadata);
	p = put_bytes(p, RECORDED_DATA, ev->data);
	return r->with_flags ? put_field(p, RECORDED_FLAGS, ev->flags) : p;
}

static void
set_recorded(struct recorded *r, struct slice stream, const struct event *ev,
    struct read_event_form form)
{
	r->event = ev;
	r->stream = stream;
	r->with_flags = form.with_flags;
	r->type =
	    form.with_flags ? ev->type : event_type_as_utf8(ev, &r->scratch);
	r->content_type = event_content_type_is_json(ev)
			      ? slice_str("application/json")
			      : slice_str("application/octet-stream");
	r->id_size = (size_t)(put_id(r->id, &ev->id, form.id_as_bits) - r->id);
	r->created_size = buf_print_int(r->created, ev->created);
	r->size = size_recorded(r);
}

/* What a ReadEvent or a GroupEvent is made of. */
struct parts {
	struct recorded event, link;
	uint64_t position;
	bool with_retries;
	uint32_t retries;
};

static size_t
size_parts(const struct parts *m)
{
	size_t n = size_field(ENTRY_POSITION, m->position);

	if (m->event.event != NULL)
		n += size_part(ENTRY_EVENT, m->event.size);
	if (m->link.event != NULL)
		n += size_part(ENTRY_LINK, m->link.size);
	return m->with_retries ? n + size_field(ENTRY_RETRIES, m->retries) : n;
}

static uint8_t *
put_parts(uint8_t *p, const struct parts *m)
{
	if (m->event.event != NULL)
		p = put_recorded(p, ENTRY_EVENT, &m->event);
	if (m->link.event != NULL)
		p = put_recorded(p, ENTRY_LINK, &m->link);
	p = put_field(p, ENTRY_POSITION, m->position);
	return m->with_retries ? put_field(p, ENTRY_RETRIES, m->retries) : p;
}

static void
add_message(struct buf *b, const struct parts *m)
{
	size_t inner = size_parts(m), n = size_part(RESPONSE_EVENT, inner);
	uint8_t *to = (uint8_t *)buf_room(b, PREFIX + n), *end;

	if (to == NULL)
		return;
	to[0] = 0;
	be_put32(to + 1, (uint32_t)n);
	end = put_parts(put_field(to + PREFIX, RESPONSE_EVENT, inner), m);
	assert(end == to + PREFIX + n);
	buf_end(b, (char *)end);
}

void
read_event_add(
    struct buf *b, const struct entry *e, struct read_event_form form)
{
	struct parts m;

	m.event.event = m.link.event = NULL;
	m.event.scratch = m.link.scratch = (struct buf){0};
	form.with_flags = form.with_flags && e->link == LINK_NONE;
	if (e->link != LINK_BROKEN)
		set_recorded(
		    &m.event, entry_subject_stream(e), entry_subject(e), form);
	if (e->link != LINK_NONE)
		set_recorded(&m.link, e->stream, &e->event, form);
	m.position = WIRE_POSITION(e->event.position);
	m.with_retries = form.with_retries;
	m.retries = MIN(e->retries, INT32_MAX);
	add_message(b, &m);
	buf_fini_part(&m.event.scratch, b);
	buf_fini_part(&m.link.scratch, b);
}
