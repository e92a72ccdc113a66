#include "config.h"

#include "fcgi/grpc/messages/read_event.h"
#include "fcgi/grpc/messages/read_request.h"
#include "fcgi/grpc/messages/read_response.h"
#include "fcgi/server/request.h"
#include "lib/buf.h"
#include "lib/clock.h"
#include "protocol/groups.pb-c.h"
#include "store/events/protobuf.h"

/* Whatever part it is: all of them are pointers in one union. */
static void
add_response(struct buf *b, Pb__ReadResponse__ContentCase content, void *part)
{
	Pb__ReadResponse m = PB__READ_RESPONSE__INIT;

	m.content_case = content;
	m.event = part;
	protobuf_add(b, &m.base);
}

void
read_response_event(
    struct buf *b, const struct read_call *c, const struct entry *e)
{
	read_event_add(b, e,
	    (struct read_event_form){
		.id_as_bits = c->guid_as_bits, .with_flags = c->wants_flags});
}

void
read_response_message(
    struct buf *b, unsigned int id_as_bits, const struct entry *e)
{
	read_event_add(b, e,
	    (struct read_event_form){
		.id_as_bits = id_as_bits != 0, .with_retries = true});
}

void
read_response_consumer(struct buf *b, const char *id)
{
	Pb__ConsumerResponse m = PB__CONSUMER_RESPONSE__INIT;
	Pb__Confirmation confirmation = PB__CONFIRMATION__INIT;

	confirmation.id = (char *)(uintptr_t)id;
	m.content_case = PB__CONSUMER_RESPONSE__CONTENT_CONFIRMATION;
	m.confirmation = &confirmation;
	protobuf_add(b, &m.base);
}

void
read_response_confirmation(struct buf *b, const char *id)
{
	Pb__Confirmation m = PB__CONFIRMATION__INIT;

	m.id = (char *)(uintptr_t)id;
	add_response(b, PB__READ_RESPONSE__CONTENT_CONFIRMATION, &m);
}

void
read_response_not_found(struct buf *b, const struct read_call *c)
{
	Pb__StreamNotFound m = PB__STREAM_NOT_FOUND__INIT;
	Pb__StreamName name = PB__STREAM_NAME__INIT;

	name.name = protobuf_bytes(c->stream);
	m.stream = &name;
	add_response(b, PB__READ_RESPONSE__CONTENT_NOT_FOUND, &m);
}

static void
add_number(struct buf *b, Pb__ReadResponse__ContentCase content, int64_t n)
{
	Pb__ReadResponse m = PB__READ_RESPONSE__INIT;

	m.content_case = content;
	m.first_number = (uint64_t)n;
	protobuf_add(b, &m.base);
}

void
read_response_first(struct buf *b, int64_t number)
{
	add_number(b, PB__READ_RESPONSE__CONTENT_FIRST_NUMBER, number);
}

void
read_response_last(struct buf *b, int64_t number)
{
	add_number(b, PB__READ_RESPONSE__CONTENT_LAST_NUMBER, number);
}

static Pb__Time
time_now(void)
{
	Pb__Time t = PB__TIME__INIT;
	int64_t ticks = clock_now_ticks();

	t.seconds = ticks / CLOCK_TICKS_PER_S;
	t.nanos = (int32_t)(ticks % CLOCK_TICKS_PER_S) *
		  (1000000000 / CLOCK_TICKS_PER_S);
	return t;
}

void
read_response_checkpoint(struct buf *b, int64_t place)
{
	Pb__Checkpoint m = PB__CHECKPOINT__INIT;
	Pb__Time now = time_now();

	m.commit = m.prepare = WIRE_POSITION(place);
	m.time = &now;
	add_response(b, PB__READ_RESPONSE__CONTENT_CHECKPOINT, &m);
}

static void
add_progress(struct buf *b, Pb__ReadResponse__ContentCase kind,
    const struct read_call *c, int64_t place)
{
	Pb__CaughtUp m = PB__CAUGHT_UP__INIT;
	Pb__Position position = PB__POSITION__INIT;
	Pb__Time now = time_now();

	m.time = &now;
	if (c->is_all) {
		position.commit = position.prepare = WIRE_POSITION(place);
		m.position = &position;
	} else if (place >= 0) {
		m.has_number_case = PB__CAUGHT_UP__HAS_NUMBER_NUMBER;
		m.number = place;
	}
	add_response(b, kind, &m);
}

void
read_response_caught_up(struct buf *b, const struct read_call *c, int64_t place)
{
	add_progress(b, PB__READ_RESPONSE__CONTENT_CAUGHT_UP, c, place);
}

void
read_response_fell_behind(
    struct buf *b, const struct read_call *c, int64_t place)
{
	add_progress(b, PB__READ_RESPONSE__CONTENT_FELL_BEHIND, c, place);
}
