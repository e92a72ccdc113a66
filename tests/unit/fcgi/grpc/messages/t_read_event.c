/* The message of an event has the bytes that protobuf-c makes of the schema. */
#include "config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "fcgi/grpc/messages/read_event.h"
#include "lib/buf.h"
#include "protocol/groups.pb-c.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

#define ROUNDS 20000

struct recorded {
	Pb__RecordedEvent event;
	Pb__StreamName stream;
	struct protobuf_guid id;
	Pb__Pair pairs[3], *list[3];
	char created[BUF_INT_SIZE];
	struct buf type;
};

static void
set_pair(struct recorded *r, size_t i, const char *key, struct slice value)
{
	r->pairs[i] = (Pb__Pair)PB__PAIR__INIT;
	r->pairs[i].key = protobuf_bytes(slice_str(key));
	r->pairs[i].value = protobuf_bytes(value);
	r->list[i] = &r->pairs[i];
}

static Pb__RecordedEvent *
recorded(struct recorded *r, bool id_as_bits, struct slice stream,
    const struct event *ev)
{
	r->event = (Pb__RecordedEvent)PB__RECORDED_EVENT__INIT;
	r->stream = (Pb__StreamName)PB__STREAM_NAME__INIT;
	r->stream.name = protobuf_bytes(stream);
	protobuf_guid_set(&r->id, &ev->id, id_as_bits);
	set_pair(r, 0, "type", event_type_as_utf8(ev, &r->type));
	set_pair(r, 1, "content-type",
	    slice_str(event_content_type_is_json(ev)
			  ? "application/json"
			  : "application/octet-stream"));
	set_pair(r, 2, "created",
	    slice(r->created, buf_print_int(r->created, ev->created)));
	r->event.id = &r->id.uuid;
	r->event.stream = &r->stream;
	r->event.number = (uint64_t)ev->number;
	r->event.commit = r->event.prepare = WIRE_POSITION(ev->position);
	r->event.system_metadata = r->list;
	r->event.n_system_metadata = 3;
	r->event.metadata = protobuf_bytes(ev->metadata);
	r->event.data = protobuf_bytes(ev->data);
	return &r->event;
}

static void
pack_for_reader(struct buf *b, Pb__ReadEvent *event)
{
	Pb__ReadResponse m = PB__READ_RESPONSE__INIT;

	m.content_case = PB__READ_RESPONSE__CONTENT_EVENT;
	m.event = event;
	protobuf_add(b, &m.base);
}

static void
pack_for_consumer(struct buf *b, const Pb__ReadEvent *read, uint32_t retries)
{
	Pb__ConsumerResponse m = PB__CONSUMER_RESPONSE__INIT;
	Pb__GroupEvent event = PB__GROUP_EVENT__INIT;

	event.event = read->event;
	event.link = read->link;
	event.at_case = PB__GROUP_EVENT__AT_POSITION;
	event.position = read->position;
	event.count_case = PB__GROUP_EVENT__COUNT_RETRIES;
	event.retries = retries > INT32_MAX ? INT32_MAX : (int32_t)retries;
	m.content_case = PB__CONSUMER_RESPONSE__CONTENT_EVENT;
	m.event = &event;
	protobuf_add(b, &m.base);
}

static void
pack(struct buf *b, const struct entry *e, struct read_event_form form)
{
	struct recorded event = {.type = {0}}, link = {.type = {0}};
	Pb__ReadEvent m = PB__READ_EVENT__INIT;

	if (e->link != LINK_BROKEN)
		m.event = recorded(&event, form.id_as_bits,
		    entry_subject_stream(e), entry_subject(e));
	if (e->link != LINK_NONE)
		m.link = recorded(&link, form.id_as_bits, e->stream, &e->event);
	if (e->link == LINK_NONE && form.with_flags) {
		m.event->has_flags_case = PB__RECORDED_EVENT__HAS_FLAGS_FLAGS;
		m.event->flags = e->event.flags;
		set_pair(&event, 0, "type", e->event.type);
	}
	m.at_case = PB__READ_EVENT__AT_POSITION;
	m.position = WIRE_POSITION(e->event.position);
	if (form.with_retries)
		pack_for_consumer(b, &m, e->retries);
	else
		pack_for_reader(b, &m);
	buf_fini(&event.type);
	buf_fini(&link.type);
}

/* Each length in bits is as likely as another, so 0 is common. */
static uint64_t
any_number(unsigned int max_bits)
{
	uint64_t v = (uint64_t)random() << 40 ^ (uint64_t)random() << 20 ^
		     (uint64_t)random();
	unsigned int bits = (unsigned int)random() % (max_bits + 1);

	return bits == 0 ? 0 : v >> (64 - bits);
}

/* Not all of it is UTF-8. */
static struct slice
any_text(unsigned int max_bits)
{
	static char text[1 << 16] = "plain, d\303\251j\303\240, \377 broken";

	return slice(text, any_number(max_bits));
}

static struct event
any_event(void)
{
	struct event ev = {.number = (int64_t)any_number(63)};
	uint64_t halves[2];

	ev.position = any_number(48);
	ev.created = (int64_t)any_number(64);
	ev.flags = (unsigned int)any_number(8);
	ev.type = any_text(10);
	ev.data = any_text(16);
	ev.metadata = any_text(16);
	halves[0] = any_number(64);
	halves[1] = any_number(64);
	memcpy(ev.id.b, halves, sizeof(ev.id.b));
	return ev;
}

static struct entry
any_entry(void)
{
	struct entry e = {.link = (enum link_state)(random() % 3)};

	e.stream = any_text(10);
	e.event = any_event();
	e.target_stream = any_text(10);
	e.target = any_event();
	e.retries = (uint32_t)any_number(32);
	return e;
}

static void
compare_many(struct read_event_form form)
{
	struct buf got = {0}, expected = {0};
	struct entry e;
	int i;

	for (i = 0; i < ROUNDS; i++) {
		e = any_entry();
		form.id_as_bits = i % 2 == 0;
		buf_reset(&got);
		buf_reset(&expected);
		read_event_add(&got, &e, form);
		pack(&expected, &e, form);
		assert_true(slice_eq(buf_slice(&got), buf_slice(&expected)));
	}
	buf_fini(&got);
	buf_fini(&expected);
}

static void
a_reader_gets_a_read_response(void **state)
{
	(void)state;
	compare_many((struct read_event_form){.with_flags = false});
}

static void
flags_come_with_the_stored_type(void **state)
{
	(void)state;
	compare_many((struct read_event_form){.with_flags = true});
}

static void
a_consumer_gets_a_consumer_response(void **state)
{
	(void)state;
	compare_many((struct read_event_form){.with_retries = true});
}

static void
a_buffer_without_space_fails_and_gets_nothing(void **state)
{
	const struct entry e = {.stream = slice_str("one")};
	struct buf b = {.limit = 64};

	(void)state;
	read_event_add(&b, &e, (struct read_event_form){.id_as_bits = false});
	assert_int_equal(buf_error(&b), ERR_TOO_LARGE);
	assert_int_equal(b.n, 0);
	buf_fini(&b);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_reader_gets_a_read_response),
	    cmocka_unit_test(flags_come_with_the_stored_type),
	    cmocka_unit_test(a_consumer_gets_a_consumer_response),
	    cmocka_unit_test(a_buffer_without_space_fails_and_gets_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
