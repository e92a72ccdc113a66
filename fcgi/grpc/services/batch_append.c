/*
 * batch_append - Streams.BatchAppend: many appends in one call.
 */
#include "config.h"

#include "fcgi/grpc/messages/append.h"
#include "fcgi/grpc/messages/batch_error.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/server/request.h"
#include "lib/clock.h"
#include "protocol/batches.pb-c.h"
#include "store/events/protobuf.h"

#define MS_PER_S  1000
#define NS_PER_MS 1000000
#define FAR_S     (INT64_C(1) << 36) /* two thousand years */

/* The first byte of a message's correlation id, and of its options. */
#define TAG_CORRELATION 0x0a
#define TAG_OPTIONS     0x12

#define MALFORMED "A message in this call is malformed."

static bool
read_id(const Pb__Uuid *uuid, struct guid *id)
{
	char text[GUID_TEXT_LEN + 1];

	return guid_parse(id, protobuf_guid_text(uuid, text));
}

/* INT64_MAX: it is too far away to matter. */
static int64_t
add_time(int64_t ms, const Pb__Time *t)
{
	if (t->seconds > FAR_S)
		return INT64_MAX;
	if (t->seconds < 0)
		return 0;
	return ms + t->seconds * MS_PER_S + t->nanos / NS_PER_MS;
}

/* The client's deadline, in clock_mono_ms(); INT64_MAX: it has none. */
static int64_t
read_deadline(const Pb__WriteOptions *o)
{
	int64_t now = clock_mono_ms();

	if (o->deadline_case == PB__WRITE_OPTIONS__DEADLINE_WITHIN)
		return add_time(now, o->within);
	if (o->deadline_case != PB__WRITE_OPTIONS__DEADLINE_UNTIL)
		return INT64_MAX;
	return add_time(
	    now - clock_now_ticks() / (CLOCK_TICKS_PER_S / MS_PER_S), o->until);
}

static struct batch_append *
begin_append(struct batch_call *b, struct request *r, const Pb__BatchRequest *m,
    const struct guid *id)
{
	const Pb__WriteOptions *o = m->options;
	struct batch_append *a = batch_append_begin(b, r->who, id,
	    o->stream != NULL ? protobuf_text(o->stream->name) : slice("", 0));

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

	if (append_missing_property(p) != NULL) {
		batch_append_refuse(a,
		    "The metadata of an event must have type and "
		    "content-type.");
		return;
	}
	if ((e = append_add_event(&a->events, p)) == ERR_OK)
		return;
	a->result = e;
	if (e != ERR_TOO_LARGE)
		return;
	a->result = ERR_EVENT_TOO_LARGE;
	large->event_size = append_event_size(&a->events, p);
	if (read_id(p->id, &id))
		guid_print(large->event_id, &id);
}

/*
 * Find or begin a message's append.  *a is NULL for a later part of one that
 * has been answered.  False: the message names none.
 */
static bool
find_append(struct batch_call *b, struct request *r, const Pb__BatchRequest *m,
    struct batch_append **a)
{
	struct guid id;

	if (m == NULL || !read_id(m->correlation, &id))
		return false;
	if ((*a = batch_append_find(b, &id)) == NULL && m->options != NULL)
		*a = begin_append(b, r, m, &id);
	return true;
}

/* Clients send the correlation id and the options before the events. */
static const Pb__BatchRequest *
read_head(struct request *r, struct slice head)
{
	struct slice rest = head;

	while (rest.n > 0 &&
	       (rest.p[0] == TAG_CORRELATION || rest.p[0] == TAG_OPTIONS))
		if (!protobuf_skip_field(&rest))
			return NULL;
	return protobuf_read(&pb__batch_request__descriptor,
	    slice(head.p, head.n - rest.n), r->page);
}

static bool
identify_append(struct batch_call *b, struct request *r, struct slice head)
{
	struct batch_append *a;

	return find_append(b, r, read_head(r, head), &a);
}

static bool
refuse_malformed(struct batch_call *b, struct request *r, struct slice message)
{
	struct batch_append *a;

	page_reset(r->page);
	if (!find_append(b, r, read_head(r, message), &a))
		return fail_because(r, ERR_INVALID, MALFORMED);
	if (a != NULL)
		batch_append_refuse(a, MALFORMED);
	return true;
}

static bool
decode_message(struct batch_call *b, struct request *r, struct slice message)
{
	const Pb__BatchRequest *m =
	    protobuf_read(&pb__batch_request__descriptor, message, r->page);
	struct batch_append *a;
	size_t i;

	/* The master may change during the call. */
	if (!grpc_check_leader(r))
		return false;
	if (!find_append(b, r, m, &a))
		return refuse_malformed(b, r, message);
	if (a == NULL)
		return true;
	for (i = 0; i < m->n_events && a->result == ERR_OK; i++)
		decode_event(a, m->events[i]);
	if (m->is_last)
		batch_append_complete(a);
	return true;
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

static void
print_response(struct request *r, const struct batch_append *base)
{
	const struct batched *a = (const struct batched *)base;
	Pb__BatchResponse m = PB__BATCH_RESPONSE__INIT;
	Pb__StreamName stream = PB__STREAM_NAME__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	struct append_success done;
	struct protobuf_guid id;

	protobuf_guid_set(&id, &base->id, a->id_as_bits);
	m.correlation = &id.uuid;
	stream.name = protobuf_bytes(base->append.stream);
	m.stream = &stream;
	set_expected(&m, base->append.expected, &nothing);
	if (base->result != ERR_OK) {
		batch_error_print(r, a, m);
		return;
	}
	append_set_success(&done, &base->append);
	m.result_case = PB__BATCH_RESPONSE__RESULT_APPENDED;
	m.appended = &done.message;
	protobuf_add(&r->reply.body, &m.base);
}

static void
append_many(struct request *r)
{
	static const struct batch_codec codec = {sizeof(struct batched),
	    decode_message, identify_append, print_response};

	batch_append_serve(r, &codec);
}

const struct grpc_method grpc_batch_append_methods[] = {
    {"/event_store.client.streams.Streams/BatchAppend", CALLERS_STREAMS,
	append_many, HANDLER_WAITS, false},
    {.path = NULL},
};
