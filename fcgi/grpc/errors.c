#include "config.h"

#include <inttypes.h>
#include <nettle/base64.h>
#include <stdio.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/server/request.h"
#include "fcgi/service/members.h"
#include "protocol/records.pb-c.h"
#include "store/events/message.h"

enum code {
	CANCELLED = 1,
	UNKNOWN = 2,
	INVALID_ARGUMENT = 3,
	DEADLINE_EXCEEDED = 4,
	NOT_FOUND = 5,
	ALREADY_EXISTS = 6,
	PERMISSION_DENIED = 7,
	RESOURCE_EXHAUSTED = 8,
	FAILED_PRECONDITION = 9,
	ABORTED = 10,
	OUT_OF_RANGE = 11,
	UNIMPLEMENTED = 12,
	INTERNAL = 13,
	UNAVAILABLE = 14,
	UNAUTHENTICATED = 16
};

#define INSECURE_HINT                                                         \
	" You are not signed in: most clients send no password without TLS. " \
	"For development, rill --insecure (make run INSECURE=1) gives "       \
	"everyone full access."

#define V2_DOMAIN "kurrentdb.protocol.v2.streams"

/*
 * Clients retry a batched append that timed out, which is safe for all these.
 */
#define BATCH_TIMEOUT .batch = {DEADLINE_EXCEEDED, "Timeout"}

/* An error that is not listed is INTERNAL, and UNKNOWN in a batch. */
static const struct grpc_error {
	enum code code;
	const char *exception;
	const char *sentence; /* Python's client looks for it */
	struct grpc_batch_error batch;
	struct {
		enum code code;
		const char *reason, *type;
	} v2;
} errors[ERR_COUNT] = {
    [ERR_INVALID] = {INVALID_ARGUMENT,
	.batch = {INVALID_ARGUMENT, "BadRequest"}},
    [ERR_TOO_COMPLEX] = {.code = INVALID_ARGUMENT},
    [ERR_URI_TOO_LONG] = {.code = INVALID_ARGUMENT},
    [ERR_TOO_LARGE] = {RESOURCE_EXHAUSTED,
	.batch = {INVALID_ARGUMENT, "MaximumAppendSizeExceeded"}},
    /* Not UNAVAILABLE: clients would reconnect, and end all their calls. */
    [ERR_OVER_LIMIT] = {.code = RESOURCE_EXHAUSTED},
    [ERR_NO_ROUTE] = {.code = UNIMPLEMENTED},
    [ERR_BAD_METHOD] = {.code = UNIMPLEMENTED},
    [ERR_UNSUPPORTED] = {.code = UNIMPLEMENTED},
    [ERR_UNAUTHENTICATED] = {.code = UNAUTHENTICATED},
    [ERR_NO_OWNER] = {.code = PERMISSION_DENIED},
    [ERR_DENIED] = {PERMISSION_DENIED, "access-denied",
	.batch = {PERMISSION_DENIED, "AccessDenied"}},

    [ERR_REDIRECT] = {NOT_FOUND, "not-leader",
	.sentence = "Leader info available"},
    [ERR_NOT_ACKED] = {ABORTED, BATCH_TIMEOUT},
    [ERR_NO_MASTER] = {UNAVAILABLE, BATCH_TIMEOUT},
    [ERR_UNAVAILABLE] = {UNAVAILABLE, BATCH_TIMEOUT},
    [ERR_BUSY] = {UNAVAILABLE, BATCH_TIMEOUT},
    [ERR_NOT_MASTER] = {.code = UNAVAILABLE},
    [ERR_LAGGING] = {.code = UNAVAILABLE},
    [ERR_BEHIND] = {.code = UNAVAILABLE},
    [ERR_DISK_FULL] = {.code = UNAVAILABLE},
    [ERR_NO_MEMORY] = {.code = UNAVAILABLE},

    [ERR_NO_STREAM] = {NOT_FOUND, .exception = "stream-not-found"},
    [ERR_NO_INDEX] = {NOT_FOUND, .exception = "index-not-found"},
    [ERR_NO_EVENT] = {.code = NOT_FOUND},
    [ERR_PAST_END] = {.code = OUT_OF_RANGE},
    [ERR_DELETED] = {FAILED_PRECONDITION, "stream-deleted",
	"The stream is deleted.", {NOT_FOUND, "StreamDeleted"},
	{FAILED_PRECONDITION, "STREAM_TOMBSTONED", "StreamTombstoned"}},
    [ERR_SOFT_DELETED] = {.v2 = {FAILED_PRECONDITION, "STREAM_DELETED",
			      "StreamDeleted"}},
    [ERR_WRONG_VERSION] = {FAILED_PRECONDITION, "wrong-expected-version", NULL,
	{ALREADY_EXISTS, "WrongExpectedVersion"},
	{FAILED_PRECONDITION, "STREAM_REVISION_CONFLICT",
	    "StreamRevisionConflict"}},
    [ERR_CHECK_FAILED] = {.v2 = {FAILED_PRECONDITION,
			      "APPEND_CONSISTENCY_VIOLATION",
			      "AppendConsistencyViolation"}},
    [ERR_STREAM_TWICE] = {.v2 = {ABORTED, "STREAM_ALREADY_IN_APPEND_SESSION",
			      "StreamAlreadyInAppendSession"}},
    [ERR_DUPLICATE_EVENT] = {.code = ALREADY_EXISTS},
    [ERR_NO_EVENT_TYPE] = {INVALID_ARGUMENT,
	.exception = "missing-required-metadata-property"},
    [ERR_EVENT_TOO_LARGE] = {INVALID_ARGUMENT,
	"maximum-append-event-size-exceeded", NULL,
	{INVALID_ARGUMENT, "MaximumAppendEventSizeExceeded"},
	{INVALID_ARGUMENT, "APPEND_RECORD_SIZE_EXCEEDED",
	    "AppendRecordSizeExceeded"}},
    [ERR_APPEND_TOO_LARGE] = {INVALID_ARGUMENT, "maximum-append-size-exceeded",
	.v2 = {ABORTED, "APPEND_TRANSACTION_SIZE_EXCEEDED",
	    "AppendTransactionSizeExceeded"}},

    [ERR_NO_GROUP] = {NOT_FOUND,
	.exception = "persistent-subscription-does-not-exist"},
    [ERR_GROUP_EXISTS] = {ALREADY_EXISTS,
	.exception = "persistent-subscription-exists"},
    /* The client's fault, but this is the error that clients know for it. */
    [ERR_GROUP_SETTINGS] = {INTERNAL,
	.exception = "persistent-subscription-failed"},
    [ERR_GROUP_FULL] = {FAILED_PRECONDITION,
	.exception = "maximum-subscribers-reached"},
    [ERR_GROUP_CHANGED] = {CANCELLED,
	.exception = "persistent-subscription-dropped"},
    [ERR_NO_ACCOUNT] = {NOT_FOUND, .exception = "user-not-found"},
    [ERR_ACCOUNT_EXISTS] = {FAILED_PRECONDITION, .exception = "user-conflict"},
    [ERR_NO_PROJECTION] = {.code = NOT_FOUND},
    [ERR_PROJECTION_EXISTS] = {.code = ALREADY_EXISTS},
    /* KurrentDB lets the call run into its deadline. */
    [ERR_NEVER_RAN] = {.code = DEADLINE_EXCEEDED},
    [ERR_PROJECTION_REFUSED] = {.code = UNKNOWN},
    [ERR_NO_PROJECTOR] = {.code = UNIMPLEMENTED},
    [ERR_CONFLICT] = {.code = FAILED_PRECONDITION},
};

struct grpc_batch_error
grpc_batch_error_of(enum err e)
{
	return errors[e].batch.type != NULL
		   ? errors[e].batch
		   : (struct grpc_batch_error){UNKNOWN, "Unknown"};
}

/* Escaped as grpc-message is: %XX for all but printable ASCII, and for %. */
static void
add_escaped(struct buf *b, struct slice s, bool with_percent)
{
	unsigned char c;
	size_t i;

	for (i = 0; i < s.n; i++) {
		c = (unsigned char)s.p[i];
		if (c < 0x20 || c > 0x7e || (with_percent && c == '%'))
			buf_printf(b, "%%%02X", c);
		else
			buf_add_char(b, s.p[i]);
	}
}

/* Adds nothing if the value's p is NULL. */
static void
add_trailer(struct buf *b, const char *name, struct slice value)
{
	if (value.p == NULL)
		return;
	buf_add_str(b, name);
	buf_add_str(b, ": ");
	add_escaped(b, value, false);
	buf_add_str(b, "\r\n");
}

/* Python's client and Node's fail on an exception that lacks its facts. */
static void
add_facts(struct request *r, struct buf *b)
{
	const struct failure *f = &r->failure;
	struct host_port leader;

	add_trailer(b, f->err == ERR_NO_INDEX ? "index-name" : "stream-name",
	    f->stream);
	add_trailer(b, "group-name", f->group);
	add_trailer(b, "login-name", f->login);
	add_trailer(b, "event-id", f->event_id);
	if (f->err == ERR_REDIRECT) {
		leader = members_endpoint(r, slice_str(f->master_url));
		add_trailer(b, "leader-endpoint-host", leader.host);
		buf_printf(
		    b, "leader-endpoint-port: %" PRId64 "\r\n", leader.port);
	} else if (f->err == ERR_WRONG_VERSION) {
		buf_printf(b,
		    "expected-version: %" PRId64 "\r\nactual-version: %" PRId64
		    "\r\n",
		    f->expected, f->actual);
	} else if (f->err == ERR_EVENT_TOO_LARGE) {
		buf_printf(b,
		    "maximum-append-event-size: "
		    "%zu\r\nproposed-append-event-size: %zu\r\n",
		    f->limit, f->size);
	} else if (f->err == ERR_APPEND_TOO_LARGE) {
		buf_printf(b, "maximum-append-size: %zu\r\n", f->limit);
	} else if (f->err == ERR_NO_EVENT_TYPE) {
		buf_add_str(
		    b, "required-metadata-properties: type,content-type\r\n");
	} else if (f->err == ERR_GROUP_SETTINGS) {
		add_trailer(b, "reason", buf_slice(&f->sentence));
	}
}

void
grpc_print_message(struct buf *b, const struct request *r)
{
	const struct failure *f = &r->failure;
	const char *own = errors[f->err].sentence;
	struct slice sentence =
	    own != NULL ? slice_str(own) : slice_trim(buf_slice(&f->sentence));

	failure_print(b,
	    f->title == NULL && sentence.n == 0 ? "Bad Request" : f->title,
	    sentence);
	buf_fail_with(b, &f->sentence);
}

/* Start the trailers, in place of all messages that have not been sent. */
static struct buf *
add_status(struct request *r, enum code code, const struct buf *message)
{
	struct buf *b = &r->reply.trailers;

	r->failure.is_reported = true;
	buf_reset(&r->reply.body);
	buf_reset(b);
	buf_add_str(b, "grpc-status: ");
	buf_add_int(b, code != 0 ? code : INTERNAL);
	buf_add_str(b, "\r\ngrpc-message: ");
	add_escaped(b, buf_slice(message), true);
	buf_add_str(b, "\r\n");
	return b;
}

void
grpc_report(struct request *r)
{
	const struct grpc_error *e = &errors[r->failure.err];
	struct buf message = {0}, *b;

	if (r->failure.err == ERR_OK || r->failure.is_reported)
		return;
	grpc_print_message(&message, r);
	if (r->failure.err == ERR_DENIED && r->who == NULL)
		buf_add_str(&message, INSECURE_HINT);
	b = add_status(r, e->code, &message);
	if (e->exception != NULL)
		add_trailer(b, "exception", slice_str(e->exception));
	add_facts(r, b);
	buf_fini_part(&message, b);
}

static Pb__Any
pack_any(const char *type, const ProtobufCMessage *m, struct buf *room)
{
	Pb__Any any = PB__ANY__INIT;

	message_add_bare(room, m);
	any.type_url = (char *)(uintptr_t)type;
	any.value = message_bytes(buf_slice(room));
	return any;
}

/*
 * A google.rpc.Status.  Some clients read only its first detail and others only
 * the last; Python's compares its message with grpc-message.
 */
static void
pack_status(struct buf *to, const struct grpc_error *e, struct slice message,
    const ProtobufCMessage *details)
{
	Pb__ErrorStatus status = PB__ERROR_STATUS__INIT;
	Pb__ErrorInfo info = PB__ERROR_INFO__INIT;
	struct buf first = {0}, last = {0};
	Pb__Any all[2], *list[] = {&all[0], &all[1]};
	char type[128];

	snprintf(type, sizeof(type),
	    "type.googleapis.com/" V2_DOMAIN ".errors.%sErrorDetails",
	    e->v2.type);
	info.reason = (char *)(uintptr_t)e->v2.reason;
	info.domain = (char *)(uintptr_t)V2_DOMAIN;
	all[0] = pack_any(
	    "type.googleapis.com/google.rpc.ErrorInfo", &info.base, &first);
	all[1] = pack_any(type, details, &last);
	status.code = (int32_t)e->v2.code;
	status.message = message_bytes(message);
	status.details = list;
	status.n_details = 2;
	message_add_bare(to, &status.base);
	buf_fini_part(&first, to);
	buf_fini_part(&last, to);
}

void
grpc_report_details(struct request *r, const ProtobufCMessage *details)
{
	const struct grpc_error *e = &errors[r->failure.err];
	struct buf message = {0}, status = {0}, *b;
	char *to;

	if (e->v2.type == NULL) {
		grpc_report(r);
		return;
	}
	failure_print(
	    &message, r->failure.title, buf_slice(&r->failure.sentence));
	pack_status(&status, e, buf_slice(&message), details);
	b = add_status(r, e->v2.code, &message);
	buf_add_str(b, "grpc-status-details-bin: ");
	if ((to = buf_room(b, BASE64_ENCODE_RAW_LENGTH(status.n))) != NULL) {
		base64_encode_raw(to, status.n, (const uint8_t *)status.p);
		buf_end(b, to + (status.n * 8 + 5) / 6); /* without padding */
	}
	buf_add_str(b, "\r\n");
	buf_fini_part(&message, b);
	buf_fini_part(&status, b);
}
