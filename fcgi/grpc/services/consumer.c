/*
 * consumer - PersistentSubscriptions.Read: a consumer receives a group's
 * messages, and acks or nacks them.
 */
#include "config.h"

#include "fcgi/grpc/messages/read_response.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "fcgi/service/consumer.h"
#include "protocol/groups.pb-c.h"
#include "store/events/protobuf.h"

/* The options' form is whether the client wants UUIDs as bits. */
static const char *
read_options(struct consumer *c, const Pb__ConsumerOptions *o)
{
	if (o->uuid_form == NULL ||
	    o->uuid_form->form_case == PB__UUID_FORM__FORM__NOT_SET)
		return "The request does not specify a UUID format.";
	if (o->feed_case == PB__CONSUMER_OPTIONS__FEED__NOT_SET)
		return "The request must name a stream or $all.";
	return consumer_join(c,
	    &(struct consumer_options){
		.stream = o->feed_case == PB__CONSUMER_OPTIONS__FEED_ALL
			      ? slice_str("$all")
			      : protobuf_text(o->stream->name),
		.group = protobuf_text(o->group),
		.buffer = o->buffer,
		.form = o->uuid_form->form_case == PB__UUID_FORM__FORM_BITS});
}

static const char *
record_acks(struct consumer *c, const Pb__Answers *a, enum ack_action action)
{
	const char *why = NULL;
	struct guid id;
	size_t i;

	for (i = 0; i < a->n_ids && why == NULL; i++)
		why =
		    protobuf_guid_read(&id, a->ids[i])
			? consumer_ack(c, action, id, protobuf_text(a->reason))
			: "The ids in an ack or nack must be UUIDs.";
	return why;
}

static const char *
decode_request(struct consumer *c, struct slice message, struct page *pg)
{
	const Pb__ConsumerRequest *m =
	    protobuf_read(&pb__consumer_request__descriptor, message, pg);

	if (m != NULL &&
	    m->content_case == PB__CONSUMER_REQUEST__CONTENT_OPTIONS)
		return read_options(c, m->options);
	if (m != NULL && m->content_case == PB__CONSUMER_REQUEST__CONTENT_ACK)
		return record_acks(c, m->ack, ACK_DONE);
	if (m != NULL && m->content_case == PB__CONSUMER_REQUEST__CONTENT_NACK)
		return record_acks(
		    c, m->nack, consumer_nack_action((int)m->nack->action));
	return "A message in this call is malformed.";
}

static void
print_confirmation(struct request *r, struct slice stream, const char *id)
{
	(void)stream;
	read_response_consumer(&r->reply.body, id);
}

/*
 * If a deleted group were "not found", .NET's loop would end without an error.
 */
static void
consume(struct request *r)
{
	static const struct consumer_codec codec = {decode_request,
	    print_confirmation, read_response_message, CONSUMER_GRPC,
	    ERR_GROUP_CHANGED, true, true};

	consumer_serve(r, &codec);
}

const struct grpc_method grpc_consumer_methods[] = {
    {GRPC_GROUPS "Read", CALLERS_ACCOUNTS, consume, HANDLER_WAITS, false},
    {.path = NULL},
};
