#include "config.h"

#include <nettle/base64.h>
#include <stdio.h>

#include "fcgi/grpc/status_details.h"
#include "fcgi/server/request.h"
#include "fcgi/service/members.h"
#include "protocol/records.pb-c.h"
#include "store/events/protobuf.h"

#define PACKAGE_V2 "kurrentdb.protocol.v2."
#define TYPE_SIZE  128

#define RETRY_AFTER_S 1 /* unless the failure says otherwise */

/* An error as the trailer reports it. */
struct named_error {
	const char *domain, *reason;
	const char *type;              /* of the facts, with its package */
	const ProtobufCMessage *facts; /* may be NULL */
};

bool
status_details_required(const struct request *r)
{
	return slice_starts(request_header(r, HEADER_URI),
	    "/" PACKAGE_V2 "streams.StreamsService/Append");
}

static Pb__Any
pack_any(char *url, const ProtobufCMessage *m, struct buf *scratch)
{
	Pb__Any any = PB__ANY__INIT;

	protobuf_add_bare(scratch, m);
	any.type_url = url;
	any.value = protobuf_bytes(buf_slice(scratch));
	return any;
}

static void
pack_status(
    struct buf *to, struct status_details s, const struct named_error *e)
{
	static char info_url[] = "type.googleapis.com/google.rpc.ErrorInfo";
	Pb__ErrorStatus status = PB__ERROR_STATUS__INIT;
	Pb__ErrorInfo info = PB__ERROR_INFO__INIT;
	struct buf first = {0}, last = {0};
	Pb__Any all[2], *list[] = {&all[0], &all[1]};
	char url[TYPE_SIZE];

	info.reason = (char *)(uintptr_t)e->reason;
	info.domain = (char *)(uintptr_t)e->domain;
	all[status.n_details++] = pack_any(info_url, &info.base, &first);
	if (e->facts != NULL) {
		snprintf(url, sizeof(url), "type.googleapis.com/%s", e->type);
		all[status.n_details++] = pack_any(url, e->facts, &last);
	}
	status.code = (int32_t)s.code;
	status.message = protobuf_bytes(s.message);
	status.details = list;
	protobuf_add_bare(to, &status.base);
	buf_fini_part(&first, to);
	buf_fini_part(&last, to);
}

static void
add_trailer(struct buf *b, struct status_details s, struct named_error e)
{
	struct buf status = {0};
	char *to;

	pack_status(&status, s, &e);
	buf_add_str(b, "grpc-status-details-bin: ");
	if ((to = buf_room(b, BASE64_ENCODE_RAW_LENGTH(status.n))) != NULL) {
		base64_encode_raw(to, status.n, (const uint8_t *)status.p);
		buf_end(b, to + (status.n * 8 + 5) / 6); /* without padding */
	}
	buf_add_str(b, "\r\n");
	buf_fini_part(&status, b);
}

void
status_details_add(struct buf *b, struct status_details s,
    struct status_reason why, const ProtobufCMessage *facts)
{
	const char *domain = slice_starts(slice_str(why.reason), "INDEX_")
				 ? "indexes"
				 : "streams";
	char type[TYPE_SIZE - sizeof("type.googleapis.com/")] = "";

	if (facts != NULL)
		snprintf(type, sizeof(type),
		    PACKAGE_V2 "%s.errors.%sErrorDetails", domain, why.type);
	add_trailer(
	    b, s, (struct named_error){domain, why.reason, type, facts});
}

static void
add_bad_request(struct buf *b, struct status_details s)
{
	Pb__BadRequestDetails m = PB__BAD_REQUEST_DETAILS__INIT;
	Pb__FieldViolation violation = PB__FIELD_VIOLATION__INIT,
			   *list = &violation;

	violation.description = protobuf_bytes(s.message);
	m.violations = &list;
	m.n_violations = 1;
	add_trailer(b, s,
	    (struct named_error){
		"server", "BAD_REQUEST", "google.rpc.BadRequest", &m.base});
}

static void
add_access_denied(struct buf *b, struct status_details s)
{
	Pb__AccessDeniedDetails m = PB__ACCESS_DENIED_DETAILS__INIT;

	m.operation = protobuf_bytes(slice_str("append"));
	add_trailer(b, s,
	    (struct named_error){"server", "ACCESS_DENIED",
		"kurrent.rpc.AccessDeniedErrorDetails", &m.base});
}

static void
add_not_leader(struct buf *b, struct status_details s, const struct request *r)
{
	Pb__NotLeaderDetails m = PB__NOT_LEADER_DETAILS__INIT;
	Pb__LeaderNode leader = PB__LEADER_NODE__INIT;
	struct host_port at =
	    members_endpoint(r, slice_str(r->failure.master_url));

	leader.host = protobuf_bytes(at.host);
	leader.port = (int32_t)at.port;
	m.leader = &leader;
	add_trailer(b, s,
	    (struct named_error){"server", "NOT_LEADER_NODE",
		"kurrent.rpc.NotLeaderNodeErrorDetails", &m.base});
}

static void
add_retry(struct buf *b, struct status_details s, const struct failure *f)
{
	Pb__RetryDetails m = PB__RETRY_DETAILS__INIT;
	Pb__Time delay = PB__TIME__INIT;
	struct named_error e = {
	    "server", "SERVER_OVERLOADED", "google.rpc.RetryInfo", &m.base};

	if (s.code == DEADLINE_EXCEEDED)
		e.reason = "OPERATION_TIMEOUT";
	else if (s.code == UNAVAILABLE && f->err != ERR_BUSY)
		e.reason = "SERVER_NOT_READY";
	delay.seconds = f->retry_after_s > 0 ? f->retry_after_s : RETRY_AFTER_S;
	m.delay = &delay;
	add_trailer(b, s, e);
}

void
status_details_add_common(
    struct buf *b, struct status_details s, const struct request *r)
{
	if (r->failure.err == ERR_REDIRECT)
		add_not_leader(b, s, r);
	else if (s.code == PERMISSION_DENIED)
		add_access_denied(b, s);
	else if (s.code == UNAVAILABLE || s.code == DEADLINE_EXCEEDED ||
		 r->failure.err == ERR_OVER_LIMIT)
		add_retry(b, s, &r->failure);
	else if (s.code == INTERNAL)
		add_trailer(b, s,
		    (struct named_error){
			"server", "SERVER_MALFUNCTION", NULL, NULL});
	else
		add_bad_request(b, s);
}
