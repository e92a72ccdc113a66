#include "config.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/clients/request.h"

#define EVENT_BYTES  300
#define BINARY_BYTES 256
#define TYPE_BYTES   30
#define CATEGORY     "$ce-"

static const char *prefix = "";

void
request_set_prefix(const char *text)
{
	prefix = text;
}

static void
put(struct request *m, const void *p, size_t n)
{
	if (n > m->at)
		abort();
	m->at -= n;
	memcpy(m->buf + m->at, p, n);
}

static void
put_varint(struct request *m, uint64_t value)
{
	uint8_t bytes[10];
	size_t n = 0;

	for (; value > 0x7f; value >>= 7)
		bytes[n++] = (uint8_t)(value | 0x80);
	bytes[n++] = (uint8_t)value;
	put(m, bytes, n);
}

static void
put_number(struct request *m, unsigned int field, uint64_t value)
{
	put_varint(m, value);
	put_varint(m, field << 3);
}

/* Make a field of all that was put since the body began at end. */
static void
wrap(struct request *m, unsigned int field, size_t end)
{
	put_varint(m, end - m->at);
	put_varint(m, field << 3 | 2);
}

static void
put_text(struct request *m, unsigned int field, const char *text)
{
	size_t end = m->at;

	put(m, text, strlen(text));
	wrap(m, field, end);
}

static void
put_nothing(struct request *m, unsigned int field)
{
	wrap(m, field, m->at);
}

static void
put_length(struct request *m, size_t end)
{
	uint32_t n = htonl((uint32_t)(end - m->at));

	put(m, &n, sizeof(n));
}

/* Make a message of it: a zero, since it is not compressed, and its length. */
static void
put_head(struct request *m, size_t end)
{
	put_length(m, end);
	put(m, "", 1);
}

static void
put_stream_name(struct request *m, const char *name)
{
	size_t end = m->at;
	size_t head = name[0] == '$' ? strlen(CATEGORY) : 0;

	put(m, name + head, strlen(name) - head);
	put(m, prefix, strlen(prefix));
	put(m, name, head);
	wrap(m, 3, end);
	wrap(m, 1, end);
}

static void
put_stream(struct request *m, long n)
{
	char name[30];

	snprintf(name, sizeof(name), "load-%ld", n);
	put_stream_name(m, name);
}

/* Of an event, or of an append in a batch. */
static void
put_id(struct request *m, const char *id)
{
	size_t end = m->at;

	put_text(m, 2, id);
	wrap(m, 1, end);
}

/* The options of an append whose first event must get this revision. */
static void
put_expecting(
    struct request *m, unsigned int field, const char *name, uint64_t revision)
{
	size_t end = m->at;

	if (revision == WORKLOAD_ANY_REVISION)
		put_nothing(m, 4);
	else if (revision == 0)
		put_nothing(m, 3);
	else
		put_number(m, 2, revision - 1);
	put_stream_name(m, name);
	wrap(m, field, end);
}

static void
put_metadata(struct request *m, const char *key, const char *value)
{
	size_t end = m->at;

	put_text(m, 2, value);
	put_text(m, 1, key);
	wrap(m, 2, end);
}

static void
put_event(struct request *m, const char *id)
{
	char data[EVENT_BYTES + 1];

	snprintf(data, sizeof(data), "{\"p\":\"%0*d\"}",
	    EVENT_BYTES - (int)strlen("{\"p\":\"\"}"), 0);
	put_text(m, 4, data);
	put_metadata(m, "content-type", "application/json");
	put_metadata(m, "type", "benched");
	put_id(m, id);
}

static void
make_id(char id[REQUEST_ID_LEN + 1])
{
	snprintf(id, REQUEST_ID_LEN + 1, "%08lx-%04lx-4%03lx-8%03lx-%06lx%06lx",
	    random() & 0xffffffff, random() & 0xffff, random() & 0xfff,
	    random() & 0xfff, random() & 0xffffff, random() & 0xffffff);
}

/* The stream, whatever version it has. */
static void
put_options(struct request *m, unsigned int field, long n)
{
	size_t end = m->at;

	put_nothing(m, 4);
	put_stream(m, n);
	wrap(m, field, end);
}

void
request_append(struct request *m, long n, char id[REQUEST_ID_LEN + 1])
{
	size_t end = m->size;

	make_id(id);
	m->at = end;
	put_event(m, id);
	wrap(m, 2, end);
	put_head(m, end);
	end = m->at;
	put_options(m, 1, n);
	put_head(m, end);
}

void
request_batched(struct request *m, long n)
{
	char id[REQUEST_ID_LEN + 1];
	size_t end;

	make_id(id);
	m->at = m->size;
	put_number(m, 4, 1); /* it has no other part */
	end = m->at;
	put_event(m, id);
	wrap(m, 3, end);
	put_options(m, 2, n);
	put_id(m, id);
	put_head(m, m->size);
}

void
request_batched_event(struct request *m, const struct workload_event *e)
{
	size_t end;

	m->at = m->size;
	put_number(m, 4, 1); /* it has no other part */
	end = m->at;
	put(m, e->data, e->data_len);
	wrap(m, 4, end);
	put_text(m, 3, e->metadata);
	put_metadata(m, "content-type",
	    e->is_json ? "application/json" : "application/octet-stream");
	put_metadata(m, "type", e->type);
	put_id(m, e->id);
	wrap(m, 3, end);
	put_expecting(m, 2, e->stream, e->revision);
	put_id(m, e->id);
	put_head(m, m->size);
}

void
request_delete(struct request *m, const char *name)
{
	m->at = m->size;
	put_expecting(m, 1, name, WORKLOAD_ANY_REVISION);
	put_head(m, m->size);
}

/* What all reads end with: ids as text, no filter. */
static void
begin_read(struct request *m)
{
	size_t end;

	m->at = m->size;
	end = m->at;
	put_nothing(m, 2);
	wrap(m, 9, end);
	put_nothing(m, 8);
}

static void
end_read(struct request *m)
{
	wrap(m, 1, m->size);
	put_head(m, m->size);
}

void
request_read(struct request *m, long n, uint64_t count)
{
	size_t end;

	begin_read(m);
	put_number(m, 5, count);
	end = m->at;
	put_nothing(m, 3);
	put_stream(m, n);
	wrap(m, 1, end);
	end_read(m);
}

void
request_read_all(struct request *m, uint64_t position, uint64_t count)
{
	size_t end;

	begin_read(m);
	put_number(m, 5, count);
	end = m->at;
	if (position == 0) {
		put_nothing(m, 2);
	} else {
		put_number(m, 2, position);
		put_number(m, 1, position);
		wrap(m, 1, end);
	}
	wrap(m, 2, end);
	end_read(m);
}

void
request_read_resolved(struct request *m, const char *name, uint64_t count)
{
	size_t end;

	begin_read(m);
	put_number(m, 5, count);
	put_number(m, 4, 1);
	end = m->at;
	put_nothing(m, 3);
	put_stream_name(m, name);
	wrap(m, 1, end);
	end_read(m);
}

void
request_subscription(struct request *m)
{
	size_t end;

	begin_read(m);
	put_nothing(m, 6);
	end = m->at;
	put_nothing(m, 3);
	wrap(m, 2, end);
	end_read(m);
}

void
request_consumer(struct request *m, const char *name, uint64_t at_once)
{
	size_t end = m->at = m->size, form;

	form = m->at;
	put_nothing(m, 2);
	wrap(m, 4, form);
	put_number(m, 3, at_once);
	put_text(m, 2, "billing");
	put_stream_name(m, name);
	wrap(m, 1, end);
	put_head(m, end);
}

void
request_ack(struct request *m, char (*ids)[REQUEST_ID_LEN], size_t n)
{
	size_t end = m->at = m->size, id;

	while (n > 0) {
		id = m->at;
		put(m, ids[--n], REQUEST_ID_LEN);
		wrap(m, 2, id);
		wrap(m, 2, id);
	}
	wrap(m, 2, end);
	put_head(m, end);
}

void
request_new_stream(struct request_stream *s)
{
	char id[REQUEST_ID_LEN + 1];

	make_id(id);
	snprintf(s->name, sizeof(s->name), "stream-%s-", id);
	s->events = 0;
}

void
request_name_stream(struct request_stream *s, long n)
{
	snprintf(s->name, sizeof(s->name), "load-%ld", n);
	s->events = 0;
}

static void
put_binary(struct request *m, unsigned int field)
{
	static const uint8_t zeros[BINARY_BYTES];
	size_t end = m->at;

	put(m, zeros, sizeof(zeros));
	wrap(m, field, end);
}

static const char *
make_type(char type[TYPE_BYTES], uint64_t number)
{
	snprintf(type, TYPE_BYTES, "test-%" PRIu64, number % 10);
	return type;
}

static void
put_binary_event(struct request *m, uint64_t number)
{
	char id[REQUEST_ID_LEN + 1], type[TYPE_BYTES];
	size_t end = m->at;

	make_id(id);
	put_binary(m, 4);
	put_metadata(m, "content-type", "application/octet-stream");
	put_metadata(m, "type", make_type(type, number));
	put_id(m, id);
	wrap(m, 2, end);
	put_head(m, end);
}

void
request_expecting(
    struct request *m, const struct request_stream *s, uint64_t count)
{
	size_t end;

	m->at = m->size;
	while (count > 0)
		put_binary_event(m, s->events + --count);
	end = m->at;
	put_expecting(m, 1, s->name, s->events);
	put_head(m, end);
}

/* The field of a query that has its items. */
enum query_items { UMA_ITEMS = 1, TEPHRA_ITEMS = 2 };

/* A query of one item with one tag. */
static void
put_query(struct request *m, enum query_items items, const char *tag)
{
	size_t end = m->at;

	put_text(m, 2, tag);
	wrap(m, items, end);
	wrap(m, 1, end);
}

static void
put_tagged_append(struct request *m, enum query_items items,
    const struct request_stream *s, uint64_t count)
{
	char type[TYPE_BYTES];
	size_t end = m->at = m->size;

	put_number(m, 2, s->position);
	put_query(m, items, s->name);
	wrap(m, 2, end);
	while (count > 0) {
		end = m->at;
		put_binary(m, 3);
		put_text(m, 2, s->name);
		put_text(m, 1, make_type(type, s->events + --count));
		wrap(m, 1, end);
	}
}

void
request_uma_expecting(
    struct request *m, const struct request_stream *s, uint64_t count)
{
	put_tagged_append(m, UMA_ITEMS, s, count);
	put_head(m, m->size);
}

void
request_uma_read(
    struct request *m, const struct request_stream *s, uint64_t count)
{
	m->at = m->size;
	put_number(m, 4, count);
	put_query(m, UMA_ITEMS, s->name);
	put_head(m, m->size);
}

/* Make all that was put this field of a request, which has a new id. */
static void
end_tephra(struct request *m, unsigned int field)
{
	static uint64_t id;

	wrap(m, field, m->size);
	put_number(m, 1, ++id);
	put_length(m, m->size);
}

void
request_tephra_hello(struct request *m)
{
	m->at = m->size;
	put_number(m, 1, 1); /* the protocol's version */
	end_tephra(m, 7);
}

void
request_tephra_expecting(
    struct request *m, const struct request_stream *s, uint64_t count)
{
	put_tagged_append(m, TEPHRA_ITEMS, s, count);
	end_tephra(m, 2);
}

void
request_tephra_read(
    struct request *m, const struct request_stream *s, uint64_t count)
{
	m->at = m->size;
	put_number(m, 3, count);
	put_query(m, TEPHRA_ITEMS, s->name);
	end_tephra(m, 3);
}
