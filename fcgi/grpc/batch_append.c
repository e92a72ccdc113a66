/*
 * batch_append - Streams.BatchAppend: many appends in one call.
 */
#include "config.h"

#include <stdio.h>

#include "fcgi/grpc/append_messages.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/services.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/batch_append.h"
#include "protocol/batches.pb-c.h"
#include "store/base/clock.h"
#include "store/base/conf.h"
#include "store/events/message.h"

#define MS_PER_S  1000
#define NS_PER_MS 1000000

/* An append of the call, with what its response needs. */
struct batched {
	struct batch_append base;
	bool id_as_bits;   /* the client's form of the correlation id */
	size_t max_bytes;  /* of an append */
	size_t event_size; /* of an event that is too large; else 0 */
	char event_id[GUID_TEXT_LEN + 1];
};

static bool
read_id(const Pb__Uuid *uuid, struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	return guid_parse(id, message_guid_text(uuid, text));
}

/* The client's deadline, in clock_mono_ms(); INT64_MAX: it has none. */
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
		/*
		 * The client's clock may be wrong, so a past time is ignored.
		 */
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
begin_append(struct batch_call *b, struct request *r, const Pb__BatchRequest *m,
    const struct guid *id)
{
	const Pb__WriteOptions *o = m->options;
	struct batch_append *a = batch_append_begin(b, r->who, id,
	    o->stream != NULL ? message_text(o->stream->name) : slice("", 0));

	((struct batched *)a)->max_bytes = r->server->conf->max_body_bytes;
	((struct batched *)a)->id_as_bits =
	    m->correlation->value_case == PB__UUID__VALUE_BITS;
	a->until_ms = read_deadline(o);
	if (!append_read_expected(o, &a->append.expected))
		batch_append_refuse(
		    a, "The append does not specify an expected revision.");
	return a;
}

static void
decode_event(struct batch_append *a, const Pb__ProposedEvent *p)
{
	struct batched *large = (struct batched *)a;
	struct guid id;
	enum err e;

	if (!append_event_has_type(p)) {
		batch_append_refuse(a,
		    "The metadata of an event must have type and "
		    "content-type.");
		return;
	}
	if ((e = append_add_event(&a->events, p)) == ERR_OK)
		return;
	a->result = e;
	if (e != ERR_TOO_LARGE || a->events.n >= NEW_EVENTS_MAX)
		return;
	large->event_size = p->data.len + p->metadata.len;
	if (read_id(p->id, &id))
		guid_print(large->event_id, &id);
}

static bool
decode_message(struct batch_call *b, struct request *r, struct slice message)
{
	const Pb__BatchRequest *m =
	    message_read(&pb__batch_request__descriptor, message, r->page);
	struct batch_append *a;
	struct guid id;
	size_t i;

	/* The master may change while the call goes on. */
	if (!grpc_check_leader(r))
		return false;
	if (m == NULL || !read_id(m->correlation, &id))
		return fail_because(
		    r, ERR_INVALID, "A message in this call is malformed.");
	if ((a = batch_append_find(b, &id)) == NULL && m->options == NULL)
		return fail_because(r, ERR_INVALID,
		    "The first message of an append must have options.");
	if (a == NULL)
		a = begin_append(b, r, m, &id);
	batch_append_count(a, message.n);
	for (i = 0; i < m->n_events && a->result == ERR_OK; i++)
		decode_event(a, m->events[i]);
	if (m->is_last)
		batch_append_complete(a);
	return true;
}

static void
set_version(
    Pb__BatchWrongVersion *w, const struct append *a, Pb__Nothing *nothing)
{
	*w = (Pb__BatchWrongVersion)PB__BATCH_WRONG_VERSION__INIT;
	w->current_case = PB__BATCH_WRONG_VERSION__CURRENT_NO_STREAM;
	w->no_stream = nothing;
	if (a->current >= 0) {
		w->current_case = PB__BATCH_WRONG_VERSION__CURRENT_NUMBER;
		w->number = (uint64_t)a->current;
	}
	w->any = nothing;
	if (a->expected >= 0) {
		w->expected_case =
		    PB__BATCH_WRONG_VERSION__EXPECTED_EXPECTED_NUMBER;
		w->expected_number = (uint64_t)a->expected;
	} else if (a->expected == EXPECT_NO_STREAM) {
		w->expected_case =
		    PB__BATCH_WRONG_VERSION__EXPECTED_EXPECTED_NO_STREAM;
	} else {
		w->expected_case =
		    a->expected == EXPECT_STREAM
			? PB__BATCH_WRONG_VERSION__EXPECTED_EXISTS
			: PB__BATCH_WRONG_VERSION__EXPECTED_ANY;
	}
}

static void
set_expected(Pb__BatchResponse *m, int64_t expected, Pb__Nothing *nothing)
{
	m->any = nothing;
	if (expected >= 0) {
		m->expected_case = PB__BATCH_RESPONSE__EXPECTED_NUMBER;
		m->number = (uint64_t)expected;
	} else if (expected == EXPECT_NO_STREAM) {
		m->expected_case = PB__BATCH_RESPONSE__EXPECTED_NO_STREAM;
	} else {
		m->expected_case = expected == EXPECT_STREAM
				       ? PB__BATCH_RESPONSE__EXPECTED_EXISTS
				       : PB__BATCH_RESPONSE__EXPECTED_ANY;
	}
}

union error_details {
	ProtobufCMessage base;
	Pb__BatchWrongVersion version;
	Pb__StreamNotFound stream;
	Pb__BatchBadRequest request;
	Pb__BatchTooLarge append;
	Pb__BatchEventTooLarge event;
	Pb__Nothing nothing;
};

/*
 * The details borrow from the response, whose stream and expectation are set.
 */
static void
set_details(union error_details *d, const struct batched *a,
    const Pb__BatchResponse *m, Pb__Nothing *nothing)
{
	const struct batch_append *base = &a->base;

	if (base->result == ERR_WRONG_VERSION) {
		set_version(&d->version, &base->append, nothing);
	} else if (base->result == ERR_DELETED) {
		d->stream = (Pb__StreamNotFound)PB__STREAM_NOT_FOUND__INIT;
		d->stream.stream = m->stream;
	} else if (base->result == ERR_INVALID) {
		d->request = (Pb__BatchBadRequest)PB__BATCH_BAD_REQUEST__INIT;
		d->request.message = (char *)(uintptr_t)base->events.why;
	} else if (base->result == ERR_TOO_LARGE && a->event_size == 0) {
		d->append = (Pb__BatchTooLarge)PB__BATCH_TOO_LARGE__INIT;
		d->append.most = (uint32_t)a->max_bytes;
	} else if (base->result == ERR_TOO_LARGE) {
		d->event =
		    (Pb__BatchEventTooLarge)PB__BATCH_EVENT_TOO_LARGE__INIT;
		d->event.event_id = (char *)(uintptr_t)a->event_id;
		d->event.size = (uint32_t)a->event_size;
		d->event.most = (uint32_t)base->events.max_event_bytes;
	} else {
		d->nothing = *nothing;
	}
}

static void
print_error(struct buf *b, const struct batched *a, Pb__BatchResponse m)
{
	struct grpc_batch_error known = grpc_batch_error_of(
	    a->event_size > 0 ? ERR_EVENT_TOO_LARGE : a->base.result);
	Pb__BatchError error = PB__BATCH_ERROR__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	Pb__Any any = PB__ANY__INIT;
	union error_details details;
	struct buf packed = {0};
	char type[96];

	set_details(&details, a, &m, &nothing);
	message_add_bare(&packed, &details.base);
	snprintf(type, sizeof(type), GRPC_CLIENT_TYPES "%s", known.type);
	any.type_url = type;
	any.value = message_bytes(buf_slice(&packed));
	error.code = known.code;
	error.message = (char *)(uintptr_t)known.type;
	error.details = &any;
	m.result_case = PB__BATCH_RESPONSE__RESULT_ERROR;
	m.error = &error;
	message_add(b, &m.base);
	buf_fini_part(&packed, b);
}

static void
print_answer(struct request *r, const struct batch_append *base)
{
	const struct batched *a = (const struct batched *)base;
	Pb__BatchResponse m = PB__BATCH_RESPONSE__INIT;
	Pb__StreamName stream = PB__STREAM_NAME__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	struct append_success done;
	struct message_guid id;

	message_guid_set(&id, &base->id, a->id_as_bits);
	m.correlation = &id.uuid;
	stream.name = message_bytes(base->append.stream);
	m.stream = &stream;
	set_expected(&m, base->append.expected, &nothing);
	if (base->result != ERR_OK) {
		print_error(&r->reply.body, a, m);
		return;
	}
	append_set_success(&done, &base->append);
	m.result_case = PB__BATCH_RESPONSE__RESULT_APPENDED;
	m.appended = &done.message;
	message_add(&r->reply.body, &m.base);
}

static void
append_many(struct request *r)
{
	static const struct batch_codec codec = {
	    sizeof(struct batched), decode_message, print_answer};

	batch_append_serve(r, &codec);
}

const struct grpc_method grpc_batch_append_methods[] = {
    {"/event_store.client.streams.Streams/BatchAppend", append_many,
	HANDLER_WAITS, false},
    {.path = NULL},
};
