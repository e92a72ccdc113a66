#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/tcp/messages.h"
#include "lib/clock.h"
#include "store/events/page.h"
#include "store/events/protobuf.h"

/* DateTime.ToBinary() of .NET at the beginning of 1970, in UTC. */
#define DOTNET_1970 (INT64_C(621355968000000000) + (INT64_C(1) << 62))

void
tcp_message_add(struct buf *b, struct relay head, const ProtobufCMessage *m)
{
	uint8_t *to;

	head.payload.n = protobuf_c_message_get_packed_size(m);
	relay_add_head(b, &head);
	if ((to = (uint8_t *)buf_room(b, head.payload.n)) != NULL)
		buf_end(b, (char *)to + protobuf_c_message_pack(m, to));
}

struct relay
tcp_response_head(const struct relay *request)
{
	return (struct relay){
	    .command = request->command == TCP_READ_FILTERED_BACK
			   ? TCP_READ_FILTERED_BACK_REPLY
			   : request->command + 1,
	    .token = request->token};
}

void
tcp_message_refusal(struct buf *b, uint64_t token, struct slice why)
{
	relay_add(b, &(struct relay){TCP_BAD_REQUEST, 0, token, why});
}

int64_t
tcp_message_number(unsigned int flags, int64_t number)
{
	return (flags & RELAY_NARROW) != 0 && number == EVENT_NUMBER_TOMB
		   ? INT32_MAX
		   : number;
}

struct guid
tcp_message_guid(const unsigned char b[16])
{
	struct guid id = {{b[3], b[2], b[1], b[0], b[5], b[4], b[7], b[6]}};

	memcpy(id.b + 8, b + 8, 8);
	return id;
}

static Pb__TcpRecord *
set_record(struct tcp_record *r, const struct event *ev, struct slice stream)
{
	Pb__TcpRecord *m = &r->message;

	r->id = tcp_message_guid(ev->id.b);
	*m = (Pb__TcpRecord)PB__TCP_RECORD__INIT;
	m->stream = protobuf_bytes(stream);
	m->number = ev->number;
	m->id = protobuf_bytes(slice(r->id.b, sizeof(r->id.b)));
	m->type = protobuf_bytes(event_type_as_utf8(ev, &r->type));
	m->is_json = m->metadata_is_json = event_content_type_is_json(ev);
	m->data = protobuf_bytes(ev->data);
	m->metadata = protobuf_bytes(ev->metadata);
	m->created = (int64_t)((uint64_t)DOTNET_1970 + (uint64_t)ev->created);
	m->created_ms = ev->created / (CLOCK_TICKS_PER_S / 1000);
	return m;
}

/* Of a link that was followed the event is what it leads to. */
void
tcp_message_set_event(
    struct tcp_event *t, unsigned int flags, const struct entry *e)
{
	t->message = (Pb__TcpEvent)PB__TCP_EVENT__INIT;
	t->event.type = t->link.type = (struct buf){0};
	if (e->link != LINK_BROKEN) {
		t->message.event = set_record(
		    &t->event, entry_subject(e), entry_subject_stream(e));
		t->message.event->number =
		    tcp_message_number(flags, entry_subject(e)->number);
	}
	if (e->link != LINK_NONE)
		t->message.link = set_record(&t->link, &e->event, e->stream);
}

void
tcp_event_fini(struct tcp_event *t, struct buf *output)
{
	buf_fini_part(&t->event.type, output);
	buf_fini_part(&t->link.type, output);
}

void
tcp_message_set_position(struct tcp_event *t, const struct entry *e)
{
	t->message.has_commit = t->message.has_prepare = true;
	t->message.commit = t->message.prepare =
	    (int64_t)WIRE_POSITION(e->event.position);
}
