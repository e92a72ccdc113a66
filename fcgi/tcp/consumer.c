/*
 * consumer - a persistent subscription of the TCP protocol: a consumer is
 * handed messages of a group, and acknowledges them.
 */
#include "config.h"

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consistent_read.h"
#include "fcgi/service/consumer.h"
#include "fcgi/tcp/commands.h"
#include "fcgi/tcp/errors.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"
#include "lib/identity.h"
#include "store/events/protobuf.h"
#include "store/read/source.h"

/* The group knows its position, so the resume point only means "confirmed". */
#define RESUME_POINT 1

static const char *
decode_options(struct consumer *c, const struct relay *m, struct page *pg)
{
	const Pb__TcpConsume *options =
	    protobuf_read(&pb__tcp_consume__descriptor, m->payload, pg);

	if (options == NULL)
		return RELAY_MALFORMED;
	return consumer_join(c,
	    &(struct consumer_options){.stream = protobuf_text(options->stream),
		.group = protobuf_text(options->group),
		.buffer = options->buffer,
		.form = m->flags,
		.needs_master = m->token == 0,
		.is_confirmed = m->token != 0});
}

static const char *
decode_acks(struct consumer *c, const struct relay *m, struct page *pg)
{
	const Pb__TcpAnswers *a =
	    protobuf_read(&pb__tcp_answers__descriptor, m->payload, pg);
	enum ack_action action = ACK_DONE;
	const char *why = NULL;
	size_t i;

	if (a == NULL)
		return RELAY_MALFORMED;
	if (m->command == TCP_NAK)
		action = consumer_nack_action(a->action);
	for (i = 0; i < a->n_ids && why == NULL; i++)
		why = a->ids[i].len != sizeof(struct guid)
			  ? "An event id must be 16 bytes long."
			  : consumer_ack(c, action,
				tcp_message_guid(a->ids[i].data),
				protobuf_text(a->reason));
	return why;
}

static const char *
decode_message(struct consumer *c, struct slice message, struct page *pg)
{
	struct relay m;

	if (!relay_read(&m, message))
		return RELAY_MALFORMED;
	return (m.command == TCP_CONSUME ? decode_options : decode_acks)(
	    c, &m, pg);
}

/* If the stream cannot be read, the confirmation says that it has no events. */
static void
confirm_consumer(struct request *r, struct slice stream, const char *id)
{
	struct source s = {.name = stream, .who = identity_server()};
	Pb__TcpConsuming m = PB__TCP_CONSUMING__INIT;
	uint64_t end = 0;

	transaction_read_end(r->server->store, &end);
	m.last_position = (int64_t)end;
	m.id = protobuf_bytes(slice_str(id));
	m.has_last = true;
	m.last =
	    read_source(r, &s) == ERR_OK ? s.stream.last : EVENT_NUMBER_NONE;
	tcp_message_add(&r->reply.body,
	    (struct relay){.command = TCP_CONSUMING,
		.flags = RELAY_MORE,
		.token = RESUME_POINT},
	    &m.base);
}

static void
print_message(struct buf *b, unsigned int flags, const struct entry *e)
{
	Pb__TcpAppeared m = PB__TCP_APPEARED__INIT;
	struct tcp_event event;

	tcp_message_set_event(&event, flags, e);
	m.event = &event.message;
	m.has_retries = true;
	m.retries = e->retries > INT32_MAX ? INT32_MAX : (int32_t)e->retries;
	tcp_message_add(b,
	    (struct relay){.command = TCP_MESSAGE,
		.flags = RELAY_MORE,
		.token = RESUME_POINT},
	    &m.base);
	tcp_event_fini(&event, b);
}

void
tcp_serve_consumer(struct request *r)
{
	static const struct consumer_codec codec = {decode_message,
	    confirm_consumer, print_message, CONSUMER_TCP, ERR_NO_EVENT, false,
	    false};

	consumer_serve(r, &codec);
	if (!r->duplex.is_open)
		return;
	tcp_report_redirect(r, 0);
	tcp_report_dropped(r, consumer_is_confirmed(r));
	if (r->failure.is_reported)
		streaming_send(r);
}
