/*
 * batch_append - Streams.BatchAppend: many appends in one call.
 */
#include "config.h"

#include "fcgi/grpc/append_messages.h"
#include "fcgi/grpc/batched.h"
#include "fcgi/http/options.h"
#include "fcgi/http/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/batch_call.h"
#include "protocol/batches.pb-c.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/events/message.h"

#define MS_PER_S  1000
#define NS_PER_MS 1000000

static bool
read_id(const Pb__Uuid *uuid, struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	return guid_parse(id, message_guid_text(uuid, text));
}

/* Until when the client waits. */
static int64_t
read_deadline(const Pb__WriteOptions *o)
{
	int64_t now = clock_mono_ms(), ms;

	switch (o->deadline_case) {
	case PB__WRITE_OPTIONS__DEADLINE_WITHIN:
		if (o->within->seconds > INT32_MAX)
			return INT64_MAX;
		if (o->within->seconds < 0)
			return 0;
		return now + o->within->seconds * MS_PER_S +
		       o->within->nanos / NS_PER_MS;
	case PB__WRITE_OPTIONS__DEADLINE_UNTIL:
		/* By the client's clock; a time that is over is a wrong one. */
		if (o->until->seconds < 0 ||
		    o->until->seconds > INT32_MAX * INT64_C(2))
			return INT64_MAX;
		ms = o->until->seconds * MS_PER_S +
		     o->until->nanos / NS_PER_MS -
		     clock_now_ticks() / (CLOCK_TICKS_PER_S / MS_PER_S);
		return ms > 0 ? now + ms : INT64_MAX;
	case PB__WRITE_OPTIONS__DEADLINE__NOT_SET:
	case _PB__WRITE_OPTIONS__DEADLINE__CASE_IS_INT_SIZE:
		break;
	}
	return INT64_MAX;
}

static struct batch_append *
begin_append(struct batching *b, struct request *r, const Pb__BatchRequest *m,
    const struct guid *id)
{
	const Pb__WriteOptions *o = m->options;
	struct batch_append *a = batching_begin(b, r->who, id,
	    o->stream != NULL ? message_text(o->stream->name) : slice("", 0));

	a->id_as_bits = m->correlation->value_case == PB__UUID__VALUE_BITS;
	a->until_ms = read_deadline(o);
	if (!proposed_expected(o, &a->append.expected))
		batching_refuse(
		    a, "The append does not specify an expected revision.");
	return a;
}

static void
take_event(struct batch_append *a, const Pb__ProposedEvent *p)
{
	struct guid id;
	enum err e;

	if (!proposed_has_type(p)) {
		batching_refuse(a,
		    "The metadata of an event must have type and "
		    "content-type.");
		return;
	}
	if ((e = proposed_add(&a->body, p)) == ERR_OK)
		return;
	a->result = e;
	if (e != ERR_TOO_LARGE || a->body.n >= BODY_MAX_EVENTS)
		return;
	a->event_size = p->data.len + p->metadata.len;
	if (read_id(p->id, &id))
		guid_print(a->event, &id);
}

/* A batch_voice's take. */
static bool
take_message(struct batching *b, struct request *r, struct slice message)
{
	const Pb__BatchRequest *m =
	    message_read(&pb__batch_request__descriptor, message, r->page);
	struct batch_append *a;
	struct guid id;
	size_t i;

	/* The master may change while the call goes on. */
	if (!options_for_write_call(r))
		return false;
	if (m == NULL || !read_id(m->correlation, &id))
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "A message in this call is malformed.");
	if ((a = batching_find(b, &id)) == NULL && m->options == NULL)
		return reply_refuse_why(&r->reply, 400, "Bad Request",
		    "The first message of an append must have options.");
	if (a == NULL)
		a = begin_append(b, r, m, &id);
	batching_count_bytes(b, a, message.n);
	for (i = 0; i < m->n_events && a->result == ERR_OK; i++)
		take_event(a, m->events[i]);
	if (m->is_last)
		batching_complete(b, a);
	return true;
}

/* A batch_voice's answer. */
static void
print_answer(struct request *r, const struct batch_append *a, enum err e)
{
	const struct conf *c = r->server->conf;
	struct batched o = {.id = a->id,
	    .id_as_bits = a->id_as_bits,
	    .append = &a->append,
	    .outcome = e,
	    .why = a->body.why,
	    .most = a->event_size > 0 ? c->max_event_bytes : c->max_body_bytes,
	    .event_size = a->event_size};

	memcpy(o.event, a->event, sizeof(o.event));
	batched_answer(&r->reply.body, &o);
}

static void
append_many(struct request *r)
{
	static const struct batch_voice voice = {take_message, print_answer};

	batch_call_serve(r, &voice);
}

const struct resource h_grpc_batch_resources[] = {
    {"/event_store.client.streams.Streams/BatchAppend",
	CALL(RESOURCE_WAITS, append_many)},
    {.path = NULL},
};
