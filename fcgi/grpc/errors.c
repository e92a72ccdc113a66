#include "config.h"

#include <inttypes.h>
#include <sys/param.h>

#include "fcgi/grpc/errors.h"
#include "fcgi/grpc/services/services.h"
#include "fcgi/grpc/status_details.h"
#include "fcgi/server/request.h"
#include "fcgi/service/members.h"

/* Bytes of a name in a message.  Most clients accept only 8 KiB of trailers. */
#define MAX_QUOTED 300

#define INSECURE_HINT                                                         \
	" You are not signed in: most clients send no password without TLS. " \
	"For development, rill --insecure (make run INSECURE=1) gives "       \
	"everyone full access."

/* An error that is not listed is INTERNAL. */
static const struct grpc_error {
	enum grpc_code code;
	const char *exception;
	const char *sentence; /* Python's client looks for it */
	struct {
		enum grpc_code code;
		const char *reason, *type; /* see struct status_reason */
	} v2;                              /* where it differs */
} errors[ERR_COUNT] = {
    [ERR_INVALID] = {.code = INVALID_ARGUMENT},
    [ERR_TOO_COMPLEX] = {.code = INVALID_ARGUMENT},
    [ERR_URI_TOO_LONG] = {.code = INVALID_ARGUMENT},
    [ERR_TOO_LARGE] = {.code = RESOURCE_EXHAUSTED},
    /* Not UNAVAILABLE: clients would reconnect, and end all their calls. */
    [ERR_OVER_LIMIT] = {.code = RESOURCE_EXHAUSTED},
    [ERR_NO_ROUTE] = {.code = UNIMPLEMENTED},
    [ERR_BAD_METHOD] = {.code = UNIMPLEMENTED},
    [ERR_UNSUPPORTED] = {.code = UNIMPLEMENTED},
    [ERR_UNAUTHENTICATED] = {.code = UNAUTHENTICATED},
    [ERR_NO_OWNER] = {.code = PERMISSION_DENIED},
    [ERR_DENIED] = {PERMISSION_DENIED, .exception = "access-denied"},

    [ERR_REDIRECT] = {NOT_FOUND, "not-leader",
	.sentence = "Leader info available", .v2.code = FAILED_PRECONDITION},
    [ERR_NOT_ACKED] = {ABORTED, .v2.code = DEADLINE_EXCEEDED},
    [ERR_NO_MASTER] = {.code = UNAVAILABLE},
    [ERR_UNAVAILABLE] = {.code = UNAVAILABLE},
    [ERR_BUSY] = {.code = UNAVAILABLE},
    [ERR_NOT_MASTER] = {.code = UNAVAILABLE},
    [ERR_LAGGING] = {.code = UNAVAILABLE},
    [ERR_OFFLOADED] = {.code = UNAVAILABLE},
    [ERR_BEHIND] = {.code = UNAVAILABLE},
    [ERR_DISK_FULL] = {.code = UNAVAILABLE},
    [ERR_NO_MEMORY] = {.code = UNAVAILABLE},

    [ERR_NO_STREAM] = {NOT_FOUND, .exception = "stream-not-found"},
    [ERR_NO_INDEX] = {NOT_FOUND, "index-not-found", NULL,
	{NOT_FOUND, "INDEX_NOT_FOUND", "IndexNotFound"}},
    [ERR_INDEX_EXISTS] = {.v2 = {ALREADY_EXISTS, "INDEX_ALREADY_EXISTS",
			      "IndexAlreadyExists"}},
    [ERR_INDEX_VALUE] = {.code = INVALID_ARGUMENT},
    [ERR_NO_EVENT] = {.code = NOT_FOUND},
    [ERR_PAST_END] = {.code = OUT_OF_RANGE},
    [ERR_DELETED] = {FAILED_PRECONDITION, "stream-deleted", NULL,
	{FAILED_PRECONDITION, "STREAM_TOMBSTONED", "StreamTombstoned"}},
    [ERR_EMPTY_SESSION] = {.v2 = {FAILED_PRECONDITION,
			       .reason = "APPEND_SESSION_NO_REQUESTS"}},
    [ERR_WRONG_VERSION] = {FAILED_PRECONDITION, "wrong-expected-version", NULL,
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
    [ERR_NO_SCAVENGE] = {NOT_FOUND, .exception = "scavenge-not-found"},
    [ERR_NO_PROJECTION] = {.code = NOT_FOUND},
    [ERR_PROJECTION_EXISTS] = {.code = ALREADY_EXISTS},
    /* KurrentDB lets the call run into its deadline. */
    [ERR_NEVER_RAN] = {.code = DEADLINE_EXCEEDED},
    [ERR_PROJECTION_REFUSED] = {.code = UNKNOWN},
    [ERR_NO_PROJECTOR] = {.code = UNIMPLEMENTED},
    [ERR_NO_CONNECTOR] = {.code = NOT_FOUND},
    [ERR_CONNECTOR_EXISTS] = {.code = ALREADY_EXISTS},
    [ERR_CONNECTOR_STATE] = {.code = FAILED_PRECONDITION},
    [ERR_CONFLICT] = {.code = FAILED_PRECONDITION},
    /* Not "not-leader": clients would take their passwords to that server. */
    [ERR_READ_ONLY] = {.code = FAILED_PRECONDITION},
};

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
	add_trailer(b, "scavenge-id", f->scavenge_id);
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

static bool
print_quoted(struct buf *b, const char *kind, struct slice name, const char *is)
{
	size_t n = MIN(name.n, MAX_QUOTED);

	if (name.p == NULL)
		return false;
	while (n > 0 && n < name.n && (name.p[n] & 0xc0) == 0x80)
		n--; /* back to the start of a character */
	buf_printf(b, "%s '%.*s%s' %s.", kind, (int)n, name.p,
	    n < name.n ? "..." : "", is);
	return true;
}

/* Messages that clients compare as a whole.  False: it is not one of them. */
static bool
print_fixed_message(struct buf *b, const struct failure *f)
{
	if (f->err == ERR_DELETED)
		return print_quoted(b, "Event stream", f->stream, "is deleted");
	if (f->err == ERR_NO_STREAM)
		return print_quoted(
		    b, "Event stream", f->stream, "is not found");
	if (f->err == ERR_NO_INDEX)
		return print_quoted(b, "Index", f->stream, "not found");
	return f->err == ERR_NO_ACCOUNT &&
	       print_quoted(b, "User", f->login, "is not found");
}

void
grpc_print_message(struct buf *b, const struct request *r)
{
	const struct failure *f = &r->failure;
	const char *own = errors[f->err].sentence;
	const char *title = f->err == ERR_DENIED ? "Access Denied" : f->title;
	struct slice sentence =
	    own != NULL ? slice_str(own) : slice_trim(buf_slice(&f->sentence));

	if (print_fixed_message(b, f))
		return;
	failure_print(b,
	    title == NULL && sentence.n == 0 ? "Bad Request" : title, sentence);
	buf_fail_with(b, &f->sentence);
}

/* TCP's clients add the names themselves. */
static void
print_group_failure(struct buf *b, const struct request *r)
{
	buf_add_str(b, "Subscription group ");
	buf_add_slice(b, r->failure.group);
	buf_add_str(b, " on stream ");
	buf_add_slice(b, r->failure.stream);
	buf_add_str(b, " failed: '");
	grpc_print_message(b, r);
	buf_add_char(b, '\'');
}

static enum tally_call
counted_as(enum grpc_code code)
{
	if (code == UNIMPLEMENTED)
		return TALLY_CALL_UNIMPLEMENTED;
	return code == DEADLINE_EXCEEDED ? TALLY_CALL_LATE : TALLY_CALL_FAILED;
}

/* Start the trailers, in place of all messages that have not been sent. */
static struct buf *
add_status(struct request *r, enum grpc_code code, const struct buf *message)
{
	struct buf *b = &r->reply.trailers;

	r->failure.is_reported = true;
	r->meter.end = counted_as(code);
	r->meter.status = (int)code;
	buf_reset(&r->reply.body);
	buf_reset(b);
	buf_add_str(b, "grpc-status: ");
	buf_add_int(b, code);
	buf_add_str(b, "\r\ngrpc-message: ");
	add_escaped(b, buf_slice(message), true);
	buf_add_str(b, "\r\n");
	return b;
}

static enum grpc_code
code_of(const struct grpc_error *e, bool is_v2)
{
	if (is_v2 && e->v2.code != 0)
		return e->v2.code;
	return e->code != 0 ? e->code : INTERNAL;
}

/*
 * A failed sign-in has no details, as in KurrentDB.  Python's client would not
 * recognize it with them.
 */
void
grpc_report(struct request *r)
{
	const struct grpc_error *e = &errors[r->failure.err];
	struct buf message = {0}, *b;
	struct status_details status;
	bool is_v2;

	if (r->failure.err == ERR_OK || r->failure.is_reported)
		return;
	is_v2 = status_details_required(r) && e->code != UNAUTHENTICATED;
	if (r->failure.err == ERR_GROUP_SETTINGS)
		print_group_failure(&message, r);
	else
		grpc_print_message(&message, r);
	if (r->failure.err == ERR_DENIED && r->who == NULL)
		buf_add_str(&message, INSECURE_HINT);
	status =
	    (struct status_details){code_of(e, is_v2), buf_slice(&message)};
	b = add_status(r, status.code, &message);
	if (e->exception != NULL)
		add_trailer(b, "exception", slice_str(e->exception));
	add_facts(r, b);
	if (is_v2 ||
	    (r->failure.err == ERR_INVALID &&
		slice_starts(request_header(r, HEADER_URI), GRPC_CONNECTORS)))
		status_details_add_common(b, status, r);
	buf_fini_part(&message, b);
}

void
grpc_report_details(struct request *r, const ProtobufCMessage *details)
{
	const struct grpc_error *e = &errors[r->failure.err];
	struct buf message = {0}, *b;

	if (e->v2.reason == NULL) {
		grpc_report(r);
		return;
	}
	failure_print(
	    &message, r->failure.title, buf_slice(&r->failure.sentence));
	b = add_status(r, e->v2.code, &message);
	status_details_add(b,
	    (struct status_details){e->v2.code, buf_slice(&message)},
	    (struct status_reason){e->v2.reason, e->v2.type}, details);
	buf_fini_part(&message, b);
}
