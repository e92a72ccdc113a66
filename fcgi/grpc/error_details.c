#include "config.h"

#include <nettle/base64.h>

#include "fcgi/grpc/error_details.h"
#include "fcgi/grpc/errors.h"
#include "fcgi/http/multi_append.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "store/base/conf.h"
#include "store/events/message.h"
#include "store/streams/refusal.h"

/* States of streams that no append expects. */
#define STATE_DELETED    (-5)
#define STATE_TOMBSTONED (-6)

/*
 * Bytes of stream names in one trailer, but for the first one: clients take a
 * few thousand bytes of trailers in all.
 */
#define MOST_NAMES 1500

#define MOST_VIOLATIONS 50

#define DOMAIN  "kurrentdb.protocol.v2.streams"
#define DETAILS "type.googleapis.com/" DOMAIN ".errors."

/* How clients know an error. */
struct fault {
	enum grpc_status status;
	const char *reason;
	const char *type; /* of its details */
};

static const struct fault conflict = {GRPC_PRECONDITION,
    "STREAM_REVISION_CONFLICT", DETAILS "StreamRevisionConflictErrorDetails"};
static const struct fault tombstoned = {GRPC_PRECONDITION, "STREAM_TOMBSTONED",
    DETAILS "StreamTombstonedErrorDetails"};
static const struct fault deleted = {
    GRPC_PRECONDITION, "STREAM_DELETED", DETAILS "StreamDeletedErrorDetails"};
static const struct fault violation = {GRPC_PRECONDITION,
    "APPEND_CONSISTENCY_VIOLATION",
    DETAILS "AppendConsistencyViolationErrorDetails"};
static const struct fault named_twice = {GRPC_ABORTED,
    "STREAM_ALREADY_IN_APPEND_SESSION",
    DETAILS "StreamAlreadyInAppendSessionErrorDetails"};
static const struct fault large_record = {GRPC_INVALID,
    "APPEND_RECORD_SIZE_EXCEEDED",
    DETAILS "AppendRecordSizeExceededErrorDetails"};
static const struct fault large_call = {GRPC_ABORTED,
    "APPEND_TRANSACTION_SIZE_EXCEEDED",
    DETAILS "AppendTransactionSizeExceededErrorDetails"};

static Pb__Any
any_of(const char *type, const ProtobufCMessage *m, struct buf *room)
{
	Pb__Any any = PB__ANY__INIT;

	message_add_bare(room, m);
	any.type_url = (char *)(uintptr_t)type;
	any.value = message_bytes(buf_slice(room));
	return any;
}

static void
add_trailer(struct request *r, struct slice bytes)
{
	struct buf text = {0};
	char *to = buf_room(&text, BASE64_ENCODE_RAW_LENGTH(bytes.n));

	if (to != NULL) {
		base64_encode_raw(to, bytes.n, (const uint8_t *)bytes.p);
		buf_end(&text, to + (bytes.n * 8 + 5) / 6); /* no padding */
		grpc_trailer(
		    &r->reply, "grpc-status-details-bin", buf_slice(&text));
	}
	buf_fini_part(&text, &r->reply.trailers);
}

/*
 * Have the refusal that the reply is tell what it is about.  Some clients read
 * only the first of its details, others only the last.
 */
static void
tell_details(
    struct request *r, const struct fault *f, const ProtobufCMessage *details)
{
	Pb__ErrorStatus status = PB__ERROR_STATUS__INIT;
	Pb__ErrorInfo info = PB__ERROR_INFO__INIT;
	struct buf first = {0}, last = {0}, whole = {0};
	Pb__Any all[2], *list[] = {&all[0], &all[1]};

	info.reason = (char *)(uintptr_t)f->reason;
	info.domain = (char *)(uintptr_t)DOMAIN;
	all[0] = any_of(
	    "type.googleapis.com/google.rpc.ErrorInfo", &info.base, &first);
	all[1] = any_of(f->type, details, &last);
	status.code = (int32_t)f->status;
	/* Python's client compares it with grpc-message. */
	status.message = message_bytes(grpc_message(&r->reply));
	status.details = list;
	status.n_details = 2;
	message_add_bare(&whole, &status.base);
	grpc_refuse_as(&r->reply, f->status, NULL);
	add_trailer(r, buf_slice(&whole));
	buf_fini_part(&first, &r->reply.trailers);
	buf_fini_part(&last, &r->reply.trailers);
	buf_fini_part(&whole, &r->reply.trailers);
}

/* What the stream is, in the terms of clients. */
static int64_t
state_of(const struct append *a)
{
	if (a->outcome != ERR_DELETED)
		return a->current;
	return a->expected == EXPECT_STREAM ? STATE_DELETED : STATE_TOMBSTONED;
}

static Pb__ConflictDetails
conflict_of(const struct append *a)
{
	Pb__ConflictDetails d = PB__CONFLICT_DETAILS__INIT;

	d.stream = message_bytes(a->stream);
	d.expected = a->expected;
	d.actual = state_of(a);
	return d;
}

static void
tell_stream(struct request *r, const struct fault *f, const struct append *a)
{
	Pb__StreamDetails d = PB__STREAM_DETAILS__INIT;

	d.stream = message_bytes(a->stream);
	tell_details(r, f, &d.base);
}

static void
explain_refusal(struct request *r, const struct append *a)
{
	struct buf why = {0};

	buf_add_str(&why, "Stream ");
	buf_add_slice(&why, a->stream);
	buf_add_str(&why, ": ");
	if (a->outcome == ERR_DELETED)
		buf_add_str(&why, "The stream was deleted.");
	else
		refusal_explain(&why, a, a->outcome);
	buf_add_char(&why, '\0');
	if (buf_failed(&why))
		reply_error(&r->reply, ERR_NO_MEMORY);
	else
		reply_refuse_why(&r->reply, 400, "Bad Request", why.p);
	buf_fini(&why);
}

static bool
is_checked(const struct append *a)
{
	return ((const struct recorded_append *)a)->check != RECORDED_UNCHECKED;
}

/* Name the checks that were not met. */
static void
tell_violations(struct request *r, const struct append *a)
{
	Pb__ViolationDetails m = PB__VIOLATION_DETAILS__INIT;
	Pb__Violation all[MOST_VIOLATIONS], *list[MOST_VIOLATIONS];
	Pb__ConflictDetails streams[MOST_VIOLATIONS];
	size_t bytes = 0, i = 0;

	for (; a != NULL && i < MOST_VIOLATIONS && bytes <= MOST_NAMES;
	     a = a->next) {
		if (a->outcome == ERR_OK || !is_checked(a))
			continue;
		streams[i] = conflict_of(a);
		all[i] = (Pb__Violation)PB__VIOLATION__INIT;
		all[i].check =
		    (int32_t)((const struct recorded_append *)a)->check;
		all[i].type_case = PB__VIOLATION__TYPE_STREAM;
		all[i].stream = &streams[i];
		list[i] = &all[i];
		bytes += a->stream.n;
		i++;
	}
	m.violations = list;
	m.n_violations = i;
	tell_details(r, &violation, &m.base);
}

static void
refuse_invalid(struct request *r)
{
	const struct append *a = r->pending.change.appends,
			    *again = refusal_find_again(a);

	several_refuse_invalid(r, a);
	if (again != NULL)
		tell_stream(r, &named_twice, again);
}

/* Of a list of which at least one was refused. */
static const struct append *
find_refused(const struct append *a)
{
	while (a->next != NULL && a->outcome == ERR_OK)
		a = a->next;
	return a;
}

void
records_refuse(struct request *r, enum err e)
{
	const struct append *a = r->pending.change.appends;
	Pb__ConflictDetails details;

	if (e == ERR_INVALID) {
		refuse_invalid(r);
		return;
	}
	if (e != ERR_WRONG_VERSION && e != ERR_DELETED) {
		reply_error(&r->reply, e);
		return;
	}
	a = find_refused(a);
	explain_refusal(r, a);
	if (a->known > 0) {
		grpc_refuse_as(&r->reply, GRPC_EXISTS, NULL); /* the event */
	} else if (is_checked(a)) {
		tell_violations(r, a);
	} else if (a->outcome == ERR_DELETED) {
		tell_stream(r,
		    a->expected == EXPECT_STREAM ? &deleted : &tombstoned, a);
	} else {
		details = conflict_of(a);
		tell_details(r, &conflict, &details.base);
	}
}

/* Of bytes, as clients count them. */
static int32_t
count(size_t n)
{
	return n < INT32_MAX ? (int32_t)n : INT32_MAX;
}

void
records_refuse_record(
    struct request *r, const Pb__Record *m, struct slice stream)
{
	Pb__LargeRecordDetails d = PB__LARGE_RECORD_DETAILS__INIT;
	size_t i, n = m->data.len;

	for (i = 0; i < m->n_properties; i++)
		n += m->properties[i]->name.len + m->properties[i]->value.len;
	if (n <= r->pending.body.max_event_bytes)
		return; /* there are too many of them */
	d.stream = message_bytes(stream);
	d.id = m->id;
	d.size = count(n);
	d.most = count(r->pending.body.max_event_bytes);
	tell_details(r, &large_record, &d.base);
}

void
records_refuse_call(struct request *r, size_t size)
{
	Pb__LargeCallDetails d = PB__LARGE_CALL_DETAILS__INIT;

	d.size = count(size);
	d.most = count(r->server->conf->max_body_bytes);
	tell_details(r, &large_call, &d.base);
}
