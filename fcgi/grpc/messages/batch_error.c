#include "config.h"

#include "fcgi/grpc/messages/batch_error.h"
#include "fcgi/grpc/code.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "lib/config/conf.h"
#include "store/events/protobuf.h"

#define CLIENT_TYPES "type.googleapis.com/event_store.client."
#define EMPTY_TYPE   "type.googleapis.com/google.protobuf.Empty"

/* An error whose message is the name of its details. */
#define NAMED(code, type)                           \
	{                                           \
		code, CLIENT_TYPES type, type, NULL \
	}
#define BAD_REQUEST NAMED(INVALID_ARGUMENT, "BadRequest")

/* It may have been written.  Clients retry it, which is safe. */
#define TIMEOUT NAMED(DEADLINE_EXCEEDED, "Timeout")

/* It was not written.  KurrentDB gives these no code, and empty details. */
#define NOT_READY                                          \
	{                                                  \
		0, EMPTY_TYPE, "Server Is Not Ready", NULL \
	}
#define BUSY                                          \
	{                                             \
		0, EMPTY_TYPE, NULL, "Server Is Busy" \
	}

static const struct kind {
	int code;
	const char *type_url; /* of its details */
	const char *message;  /* NULL: the title, if any, and the sentence */
	const char *title;
} unknown = {UNKNOWN, CLIENT_TYPES "Unknown", NULL, NULL};

static const struct kind kinds[ERR_COUNT] = {
    [ERR_INVALID] = BAD_REQUEST,
    [ERR_TOO_LARGE] = BAD_REQUEST,
    [ERR_DENIED] = NAMED(PERMISSION_DENIED, "AccessDenied"),
    [ERR_DELETED] = NAMED(NOT_FOUND, "StreamDeleted"),
    [ERR_WRONG_VERSION] = NAMED(ALREADY_EXISTS, "WrongExpectedVersion"),
    [ERR_EVENT_TOO_LARGE] =
	NAMED(INVALID_ARGUMENT, "MaximumAppendEventSizeExceeded"),
    [ERR_APPEND_TOO_LARGE] =
	NAMED(INVALID_ARGUMENT, "MaximumAppendSizeExceeded"),
    [ERR_NOT_ACKED] = TIMEOUT,
    [ERR_UNAVAILABLE] = TIMEOUT,
    [ERR_NO_MASTER] = NOT_READY,
    [ERR_NOT_MASTER] = NOT_READY,
    [ERR_OFFLOADED] = NOT_READY,
    [ERR_BEHIND] = NOT_READY,
    [ERR_BUSY] = BUSY,
    [ERR_OVER_LIMIT] = BUSY,
    [ERR_NO_MEMORY] = BUSY,
    /* Python's client drops the message if the details are "Unknown". */
    [ERR_DISK_FULL] = {UNAVAILABLE, EMPTY_TYPE, NULL, NULL},
    [ERR_CONFLICT] = {FAILED_PRECONDITION, EMPTY_TYPE, NULL, NULL},
    [ERR_READ_ONLY] = {FAILED_PRECONDITION, EMPTY_TYPE, NULL, NULL},
};

/* The details of an error, and what they borrow. */
struct details {
	const struct conf *conf;
	Pb__StreamName *stream;
	char *why;
	Pb__Nothing nothing;
	union {
		ProtobufCMessage base;
		Pb__BatchWrongVersion version;
		Pb__StreamNotFound deleted;
		Pb__BatchBadRequest request;
		Pb__BatchTooLarge append;
		Pb__BatchEventTooLarge event;
		Pb__Nothing empty;
	};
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
set_details(struct details *d, const struct batched *a)
{
	enum err e = a->base.result;

	if (e == ERR_WRONG_VERSION) {
		set_version(&d->version, &a->base.append, &d->nothing);
	} else if (e == ERR_DELETED) {
		d->deleted = (Pb__StreamNotFound)PB__STREAM_NOT_FOUND__INIT;
		d->deleted.stream = d->stream;
	} else if (e == ERR_INVALID || e == ERR_TOO_LARGE) {
		d->request = (Pb__BatchBadRequest)PB__BATCH_BAD_REQUEST__INIT;
		d->request.message = d->why;
	} else if (e == ERR_APPEND_TOO_LARGE) {
		d->append = (Pb__BatchTooLarge)PB__BATCH_TOO_LARGE__INIT;
		d->append.most = (uint32_t)d->conf->max_append_bytes;
	} else if (e == ERR_EVENT_TOO_LARGE) {
		d->event =
		    (Pb__BatchEventTooLarge)PB__BATCH_EVENT_TOO_LARGE__INIT;
		d->event.event_id = (char *)(uintptr_t)a->event_id;
		d->event.size = (uint32_t)a->event_size;
		d->event.most = (uint32_t)d->conf->max_event_bytes;
	} else {
		d->empty = d->nothing;
	}
}

/* Returns the text, which is in the buf.  NULL: that has failed. */
static char *
explain_error(struct buf *why, const char *title, const struct batch_append *a)
{
	if (title != NULL)
		buf_printf(why, "%s. ", title);
	batch_append_explain(why, a);
	buf_add_char(why, '\0');
	return buf_failed(why) ? NULL : why->p;
}

void
batch_error_print(
    struct request *r, const struct batched *a, Pb__BatchResponse m)
{
	enum err e = a->base.result;
	const struct kind *k = kinds[e].type_url != NULL ? &kinds[e] : &unknown;
	struct buf packed = {0}, why = {0}, *b = &r->reply.body;
	struct details d = {.conf = r->server->conf,
	    .stream = m.stream,
	    .why = explain_error(&why, k->title, &a->base),
	    .nothing = PB__NOTHING__INIT};
	Pb__BatchError error = PB__BATCH_ERROR__INIT;
	Pb__Any any = PB__ANY__INIT;

	set_details(&d, a);
	protobuf_add_bare(&packed, &d.base);
	any.type_url = (char *)(uintptr_t)k->type_url;
	any.value = protobuf_bytes(buf_slice(&packed));
	error.code = k->code;
	error.message =
	    k->message != NULL ? (char *)(uintptr_t)k->message : d.why;
	error.details = &any;
	m.result_case = PB__BATCH_RESPONSE__RESULT_ERROR;
	m.error = &error;
	protobuf_add(b, &m.base);
	buf_fini_part(&packed, b);
	buf_fini_part(&why, b);
}
