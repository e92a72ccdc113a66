#include "config.h"

#include "fcgi/grpc/read_request.h"
#include "fcgi/grpc/read_response.h"
#include "fcgi/server/request.h"
#include "protocol/groups.pb-c.h"
#include "store/base/buf.h"
#include "store/base/clock.h"
#include "store/events/message.h"

/* An event as a client gets it; the parts stand in here. */
struct recorded {
	Pb__RecordedEvent event;
	Pb__StreamName stream;
	struct message_guid id;
	Pb__Pair pairs[3], *list[3];
	char created[BUF_INT_SIZE];
	struct buf type; /* see event_type_as_utf8() */
};

static void
set_pair(struct recorded *r, size_t i, const char *key, struct slice value)
{
	r->pairs[i] = (Pb__Pair)PB__PAIR__INIT;
	r->pairs[i].key = message_bytes(slice_str(key));
	r->pairs[i].value = message_bytes(value);
	r->list[i] = &r->pairs[i];
}

static void
set_recorded(struct recorded *r, bool id_as_bits, struct slice stream,
    const struct event *ev)
{
	r->event = (Pb__RecordedEvent)PB__RECORDED_EVENT__INIT;
	r->stream = (Pb__StreamName)PB__STREAM_NAME__INIT;
	r->stream.name = message_bytes(stream);
	message_guid_set(&r->id, &ev->id, id_as_bits);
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
	r->event.commit = r->event.prepare = MESSAGE_POSITION(ev->position);
	r->event.system_metadata = r->list;
	r->event.n_system_metadata = 3;
	r->event.metadata = message_bytes(ev->metadata);
	r->event.data = message_bytes(ev->data);
}

/* Whatever part it is: all of them are pointers in one union. */
static void
add_response(struct buf *b, Pb__ReadResponse__ContentCase content, void *part)
{
	Pb__ReadResponse m = PB__READ_RESPONSE__INIT;

	m.content_case = content;
	m.event = part;
	message_add(b, &m.base);
}

/* Of a link that was followed the event is what it leads to. */
void
read_response_event(
    struct buf *b, const struct read_call *c, const struct entry *e)
{
	Pb__ReadEvent m = PB__READ_EVENT__INIT;
	struct recorded event, link;

	event.type = link.type = (struct buf){0};
	if (e->link != LINK_BROKEN) {
		set_recorded(&event, c->guid_as_bits, entry_subject_stream(e),
		    entry_subject(e));
		m.event = &event.event;
	}
	if (e->link == LINK_NONE && c->tells_flags) {
		m.event->has_flags_case = PB__RECORDED_EVENT__HAS_FLAGS_FLAGS;
		m.event->flags = e->event.flags;
		set_pair(&event, 0, "type", e->event.type); /* an exact copy */
	}
	if (e->link != LINK_NONE) {
		set_recorded(&link, c->guid_as_bits, e->stream, &e->event);
		m.link = &link.event;
	}
	m.at_case = PB__READ_EVENT__AT_POSITION;
	m.position = MESSAGE_POSITION(e->event.position);
	add_response(b, PB__READ_RESPONSE__CONTENT_EVENT, &m);
	buf_fini_part(&event.type, b);
	buf_fini_part(&link.type, b);
}

void
read_response_message(
    struct buf *b, unsigned int id_as_bits, const struct entry *e)
{
	Pb__ConsumerResponse m = PB__CONSUMER_RESPONSE__INIT;
	Pb__GroupEvent told = PB__GROUP_EVENT__INIT;
	struct recorded event, link;

	event.type = link.type = (struct buf){0};
	if (e->link != LINK_BROKEN) {
		set_recorded(&event, id_as_bits, entry_subject_stream(e),
		    entry_subject(e));
		told.event = &event.event;
	}
	if (e->link != LINK_NONE) {
		set_recorded(&link, id_as_bits, e->stream, &e->event);
		told.link = &link.event;
	}
	told.at_case = PB__GROUP_EVENT__AT_POSITION;
	told.position = MESSAGE_POSITION(e->event.position);
	told.count_case = PB__GROUP_EVENT__COUNT_RETRIES;
	told.retries = e->retries > INT32_MAX ? INT32_MAX : (int32_t)e->retries;
	m.content_case = PB__CONSUMER_RESPONSE__CONTENT_EVENT;
	m.event = &told;
	message_add(b, &m.base);
	buf_fini_part(&event.type, b);
	buf_fini_part(&link.type, b);
}

void
read_response_consumer(struct buf *b, const char *id)
{
	Pb__ConsumerResponse m = PB__CONSUMER_RESPONSE__INIT;
	Pb__Confirmation told = PB__CONFIRMATION__INIT;

	told.id = (char *)(uintptr_t)id;
	m.content_case = PB__CONSUMER_RESPONSE__CONTENT_CONFIRMATION;
	m.confirmation = &told;
	message_add(b, &m.base);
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

	name.name = message_bytes(c->stream);
	m.stream = &name;
	add_response(b, PB__READ_RESPONSE__CONTENT_NOT_FOUND, &m);
}

static void
add_number(struct buf *b, Pb__ReadResponse__ContentCase content, int64_t n)
{
	Pb__ReadResponse m = PB__READ_RESPONSE__INIT;

	m.content_case = content;
	m.first_number = (uint64_t)n;
	message_add(b, &m.base);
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

	m.commit = m.prepare = MESSAGE_POSITION(place);
	m.time = &now;
	add_response(b, PB__READ_RESPONSE__CONTENT_CHECKPOINT, &m);
}

void
read_response_caught_up(struct buf *b, const struct read_call *c, int64_t place)
{
	Pb__CaughtUp m = PB__CAUGHT_UP__INIT;
	Pb__Position position = PB__POSITION__INIT;
	Pb__Time now = time_now();

	m.time = &now;
	if (c->is_all) {
		position.commit = position.prepare = MESSAGE_POSITION(place);
		m.position = &position;
	} else if (place >= 0) {
		m.has_number_case = PB__CAUGHT_UP__HAS_NUMBER_NUMBER;
		m.number = place;
	}
	add_response(b, PB__READ_RESPONSE__CONTENT_CAUGHT_UP, &m);
}
