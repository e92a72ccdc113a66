/*
 * consumer - a persistent subscription of the TCP protocol: a consumer is
 * handed messages of a group, and acknowledges them.
 */
#include "config.h"

#include "fcgi/grpc/errors.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/consumer_call.h"
#include "fcgi/tcp/messages.h"
#include "fcgi/tcp/relay.h"
#include "store/base/identity.h"
#include "store/events/message.h"
#include "store/node/run.h"
#include "store/streams/source.h"

/* A group knows how far it is, so a bookmark only says: it was confirmed. */
#define BOOKMARK 1

static const char *
hear_wish(struct consumer *c, const struct relay *m, struct page *pg)
{
	const Pb__TcpConsume *wish =
	    message_read(&pb__tcp_consume__descriptor, m->payload, pg);

	if (wish == NULL)
		return RELAYED_MALFORMED;
	return consumer_join(
	    c, &(struct consumer_wish){.stream = message_text(wish->stream),
		   .group = message_text(wish->group),
		   .buffer = wish->buffer,
		   .form = m->flags,
		   .needs_master = m->note == 0,
		   .is_confirmed = m->note != 0});
}

static const char *
hear_answers(struct consumer *c, const struct relay *m, struct page *pg)
{
	const Pb__TcpAnswers *a =
	    message_read(&pb__tcp_answers__descriptor, m->payload, pg);
	enum task_answer answer = TASK_DONE;
	const char *why = NULL;
	size_t i;

	if (a == NULL)
		return RELAYED_MALFORMED;
	if (m->command == TCP_NAK)
		answer = consumer_meaning(a->action);
	for (i = 0; i < a->n_ids && why == NULL; i++)
		why = a->ids[i].len != sizeof(struct guid)
			  ? "An event id must be 16 bytes long."
			  : consumer_answer(
				c, answer, tcp_answer_guid(a->ids[i].data));
	return why;
}

static const char *
hear_consumer(struct consumer *c, struct slice message, struct page *pg)
{
	struct relay m;

	if (!relay_read(&m, message))
		return RELAYED_MALFORMED;
	return (m.command == TCP_CONSUME ? hear_wish : hear_answers)(c, &m, pg);
}

/* A run_body_f. */
static enum err
look_up_feed(struct txn *tx, void *source)
{
	return source_open(tx, source);
}

/* What cannot be found out is told as if there were no events. */
static void
confirm_consumer(struct request *r, const char *id)
{
	struct source s = {.name = r->args[0], .who = identity_server()};
	Pb__TcpConsuming m = PB__TCP_CONSUMING__INIT;
	uint64_t end = 0;

	run_read_end(r->server->store, &end);
	m.last_position = (int64_t)end;
	m.id = message_bytes(slice_str(id));
	m.has_last = true;
	m.last = run_read(r->server->store, look_up_feed, &s) == ERR_OK
		     ? s.stream.last
		     : EVENT_NUMBER_NONE;
	tcp_answer_add(&r->reply.body,
	    (struct relay){.command = TCP_CONSUMING,
		.flags = RELAY_MORE,
		.note = BOOKMARK},
	    &m.base);
}

static void
print_message(struct buf *b, unsigned int flags, const struct entry *e)
{
	Pb__TcpAppeared m = PB__TCP_APPEARED__INIT;
	struct tcp_event event;

	tcp_answer_set_event(&event, flags, e);
	m.event = &event.message;
	m.has_retries = true;
	m.retries = e->retries > INT32_MAX ? INT32_MAX : (int32_t)e->retries;
	tcp_answer_add(b,
	    (struct relay){
		.command = TCP_MESSAGE, .flags = RELAY_MORE, .note = BOOKMARK},
	    &m.base);
}

/* Of the refusals of groups.h.  False: it is another. */
static bool
find_reason(const struct request *r, Pb__TcpDropped__Reason *reason)
{
	const struct reply *reply = &r->reply;

	if (reply->grpc_status == GRPC_DENIED)
		*reason = PB__TCP_DROPPED__REASON__DENIED;
	else if (reply->grpc_status == GRPC_CANCELLED)
		*reason = PB__TCP_DROPPED__REASON__UNSUBSCRIBED;
	else if (reply->grpc_status == GRPC_NOT_FOUND || reply->status == 410)
		*reason = consumer_is_confirmed(r->dialogue.state)
			      ? PB__TCP_DROPPED__REASON__GROUP_DELETED
			      : PB__TCP_DROPPED__REASON__NOT_FOUND;
	else if (reply->grpc_status == GRPC_PRECONDITION)
		*reason = PB__TCP_DROPPED__REASON__TOO_MANY_CONSUMERS;
	else
		return false;
	return true;
}

static void
serve_consumer(struct request *r)
{
	static const struct consumer_voice voice = {
	    hear_consumer, confirm_consumer, print_message};
	Pb__TcpDropped__Reason reason;

	consumer_call_serve(r, &voice);
	if (r->state != REQUEST_RUNNING || !r->dialogue.is_open)
		return;
	if (r->reply.status == 307) {
		grpc_take_back(&r->reply);
		relayed_name_master(r, 0);
	} else if (find_reason(r, &reason)) {
		grpc_take_back(&r->reply);
		tcp_answer_dropped(&r->reply.body, reason);
	} else {
		return;
	}
	pieces_send(r);
}

const struct resource h_tcp_consume_resources[] = {
    {RELAY_CONSUME, CALL(RESOURCE_WAITS, serve_consumer)},
    {.path = NULL},
};
