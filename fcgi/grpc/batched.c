#include "config.h"

#include "fcgi/grpc/append_messages.h"
#include "fcgi/grpc/batched.h"
#include "protocol/batches.pb-c.h"
#include "store/base/buf.h"
#include "store/events/message.h"
#include "store/streams/append.h"

/* Codes of google.rpc. */
enum code {
	CODE_UNKNOWN = 2,
	CODE_INVALID = 3,
	CODE_DEADLINE = 4,
	CODE_NOT_FOUND = 5,
	CODE_EXISTS = 6,
	CODE_DENIED = 7
};

/*
 * How clients know an error.  Of one that may have been written, and of one
 * that it is safe to repeat, they hear that its time was over.
 */
#define TYPE_URL   "type.googleapis.com/event_store.client."
#define TYPE(name) TYPE_URL name

static const struct known {
	enum err err;
	enum code code;
	const char *type;
} errors[] = {
    {ERR_WRONG_VERSION, CODE_EXISTS, TYPE("WrongExpectedVersion")},
    {ERR_DELETED, CODE_NOT_FOUND, TYPE("StreamDeleted")},
    {ERR_DENIED, CODE_DENIED, TYPE("AccessDenied")},
    {ERR_INVALID, CODE_INVALID, TYPE("BadRequest")},
    {ERR_TOO_LARGE, CODE_INVALID, TYPE("MaximumAppendSizeExceeded")},
    {ERR_NOT_ACKED, CODE_DEADLINE, TYPE("Timeout")},
    {ERR_NO_MASTER, CODE_DEADLINE, TYPE("Timeout")},
    {ERR_UNAVAILABLE, CODE_DEADLINE, TYPE("Timeout")},
    {ERR_BUSY, CODE_DEADLINE, TYPE("Timeout")},
};

static const struct known of_event = {
    ERR_TOO_LARGE, CODE_INVALID, TYPE("MaximumAppendEventSizeExceeded")};
static const struct known unknown = {ERR_IO, CODE_UNKNOWN, TYPE("Unknown")};

static const struct known *
find_error(const struct batched *o)
{
	const size_t n = sizeof(errors) / sizeof(errors[0]);
	size_t i = 0;

	if (o->outcome == ERR_TOO_LARGE && o->event_size > 0)
		return &of_event;
	while (i < n && errors[i].err != o->outcome)
		i++;
	return i < n ? &errors[i] : &unknown;
}

/* The details of an error, of whichever kind. */
union details {
	ProtobufCMessage base;
	Pb__BatchWrongVersion version;
	Pb__StreamNotFound stream;
	Pb__BatchBadRequest request;
	Pb__BatchTooLarge append;
	Pb__BatchEventTooLarge event;
	Pb__Nothing nothing;
};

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
set_details(union details *d, const struct batched *o, Pb__StreamName *stream,
    Pb__Nothing *nothing)
{
	if (o->outcome == ERR_WRONG_VERSION) {
		set_version(&d->version, o->append, nothing);
	} else if (o->outcome == ERR_DELETED) {
		d->stream = (Pb__StreamNotFound)PB__STREAM_NOT_FOUND__INIT;
		d->stream.stream = stream;
	} else if (o->outcome == ERR_INVALID) {
		d->request = (Pb__BatchBadRequest)PB__BATCH_BAD_REQUEST__INIT;
		d->request.message = (char *)(uintptr_t)o->why;
	} else if (o->outcome == ERR_TOO_LARGE && o->event_size == 0) {
		d->append = (Pb__BatchTooLarge)PB__BATCH_TOO_LARGE__INIT;
		d->append.most = (uint32_t)o->most;
	} else if (o->outcome == ERR_TOO_LARGE) {
		d->event =
		    (Pb__BatchEventTooLarge)PB__BATCH_EVENT_TOO_LARGE__INIT;
		d->event.event_id = (char *)(uintptr_t)o->event;
		d->event.size = (uint32_t)o->event_size;
		d->event.most = (uint32_t)o->most;
	} else {
		d->nothing = *nothing;
	}
}

/* An error, with the parts of its message. */
struct told_error {
	Pb__BatchError message;
	Pb__Any any;
	struct buf packed; /* details */
};

static void
set_error(
    struct told_error *t, const struct known *known, const union details *d)
{
	size_t n = protobuf_c_message_get_packed_size(&d->base);
	uint8_t *to = (uint8_t *)buf_room(&t->packed, n);

	t->any = (Pb__Any)PB__ANY__INIT;
	t->any.type_url = (char *)(uintptr_t)known->type;
	if (to != NULL)
		t->any.value = (ProtobufCBinaryData){
		    protobuf_c_message_pack(&d->base, to), to};
	t->message = (Pb__BatchError)PB__BATCH_ERROR__INIT;
	t->message.code = (int32_t)known->code;
	t->message.message = t->any.type_url + sizeof(TYPE_URL) - 1;
	t->message.details = &t->any;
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

void
batched_answer(struct buf *b, const struct batched *o)
{
	Pb__BatchResponse m = PB__BATCH_RESPONSE__INIT;
	Pb__StreamName stream = PB__STREAM_NAME__INIT;
	Pb__Nothing nothing = PB__NOTHING__INIT;
	struct proposed_done done;
	struct told_error error = {.packed = {0}};
	struct message_guid id;
	union details details;

	message_guid_set(&id, &o->id, o->id_as_bits);
	m.correlation = &id.uuid;
	stream.name = message_bytes(o->append->stream);
	m.stream = &stream;
	set_expected(&m, o->append->expected, &nothing);
	if (o->outcome == ERR_OK) {
		proposed_set_done(&done, o->append);
		m.result_case = PB__BATCH_RESPONSE__RESULT_APPENDED;
		m.appended = &done.message;
	} else {
		set_details(&details, o, &stream, &nothing);
		set_error(&error, find_error(o), &details);
		m.result_case = PB__BATCH_RESPONSE__RESULT_ERROR;
		m.error = &error.message;
	}
	if (!buf_failed(&error.packed))
		message_add(b, &m.base);
	buf_fini_part(&error.packed, b);
}
