#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array_size.h"
#include "lib/hex.h"
#include "migrate/sources/grpc_call.h"
#include "store/events/page.h"

#define MAX_BYTES ((size_t)64 << 20) /* of all responses to a request */

/* Other statuses are transient: the server failed, or was not ready. */
static const struct {
	int status;
	enum err e;
} permanent[] = {
    {RPC_INVALID, ERR_INVALID},
    {5, ERR_NO_STREAM},
    {7, ERR_DENIED},
    {9, ERR_DELETED},
    {11, ERR_INVALID},
    {RPC_UNIMPLEMENTED, ERR_INVALID},
    {RPC_UNAUTHENTICATED, ERR_DENIED},
};

static const char *
header_or(struct ctl_http *h, const char *name, const char *otherwise)
{
	const char *value = ctl_http_header(h, name);

	return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* The server's sentence is percent-encoded. */
static void
explain_status(struct ctl_http *h, struct ctl_call *call)
{
	const char *p = header_or(h, "grpc-message", "no reason given");
	char text[CTL_HTTP_WHY_SIZE / 2];
	size_t n = 0;
	int byte;

	for (; *p != '\0' && n<sizeof(text) - 1; p += byte> 0 ? 3 : 1) {
		byte = p[0] == '%' && p[1] != '\0' ? hex_byte(p + 1) : -1;
		text[n++] = byte > 0 ? (char)byte : *p;
	}
	text[n] = '\0';
	snprintf(call->why, sizeof(call->why), "%s returned gRPC status %d: %s",
	    ctl_http_node(h), call->grpc_status, text);
}

static enum err
check_status(struct ctl_http *h, struct ctl_call *call)
{
	size_t i;

	call->is_transient = true;
	if (strcmp(header_or(h, "exception", ""), "not-leader") == 0) {
		snprintf(call->why, sizeof(call->why),
		    "%s is not the leader; the leader is %s:%s",
		    ctl_http_node(h), header_or(h, "leader-endpoint-host", "?"),
		    header_or(h, "leader-endpoint-port", "?"));
		return ERR_UNAVAILABLE;
	}
	for (i = 0; i < ARRAY_SIZE(permanent); i++)
		if (permanent[i].status == call->grpc_status) {
			call->is_transient = false;
			return permanent[i].e;
		}
	return ERR_UNAVAILABLE;
}

/*
 * A ctl_http_check_f.  Early versions refuse a password, and a service that
 * they do not have, with a status of HTTP alone.
 */
static enum err
check_call(struct ctl_http *h, struct ctl_call *call, enum err e)
{
	const char *status =
	    call->status == 0 ? NULL : ctl_http_header(h, "grpc-status");

	if (status != NULL && strcmp(status, "0") == 0) {
		call->grpc_status = 0;
		return e;
	}
	if (status != NULL) {
		call->grpc_status = (int)(strtoul(status, NULL, 10) % 1000);
		explain_status(h, call);
		return check_status(h, call);
	}
	if (call->status == 401 || call->status == 404) {
		call->grpc_status = call->status == 401 ? RPC_UNAUTHENTICATED
							: RPC_UNIMPLEMENTED;
		return check_status(h, call);
	}
	if (e != ERR_OK)
		return e;
	snprintf(call->why, sizeof(call->why),
	    "%s ended its response without a gRPC status", ctl_http_node(h));
	call->is_transient = true;
	return ERR_UNAVAILABLE;
}

/*
 * No grpc-timeout is sent: the server would drop what it has not read by then,
 * and http.c notices silence.
 */
enum err
rpc_call_stream(struct ctl_http *h, struct ctl_call *call)
{
	call->headers[0] = "content-type: application/grpc";
	call->headers[1] = "te: trailers";
	call->headers[2] = "connection-name: rillctl migrate";
	call->headers[3] =
	    ctl_http_has_several(h) ? "requires-leader: true" : NULL;
	call->check = check_call;
	call->grpc_status = -1;
	return ctl_http_call(h, call);
}

enum err
rpc_call(
    struct ctl_http *h, struct ctl_call *call, const ProtobufCMessage *request)
{
	struct buf body = {0};
	enum err e = ERR_NO_MEMORY;

	protobuf_add(&body, request);
	call->body = buf_slice(&body);
	call->grpc_status = -1;
	if (!buf_failed(&body))
		e = rpc_call_stream(h, call);
	call->body = slice(NULL, 0);
	buf_fini(&body);
	return e;
}

/* While it starts, a server may answer 503 before it looks at the call. */
bool
rpc_has_response(const struct ctl_call *call)
{
	return call->status == 503 ||
	       (call->grpc_status >= 0 &&
		   call->grpc_status != RPC_UNIMPLEMENTED);
}

/* False: one is malformed. */
static bool
pass_messages(struct rpc_request *q, struct slice rest)
{
	struct page *arena = page_new();
	struct slice bytes;
	const void *m;
	bool ok = true;

	while (ok && protobuf_next(&rest, &bytes)) {
		page_reset(arena);
		m = protobuf_read(q->kind, bytes, arena);
		if ((ok = m != NULL))
			q->each(q->arg, m);
	}
	page_free(&arena);
	return ok && rest.n == 0;
}

enum err
rpc_send(struct ctl_http *h, struct rpc_request *q, int64_t timeout_ms)
{
	struct buf text = {.limit = MAX_BYTES};
	enum err e;

	q->call.text = &text;
	do
		e = rpc_call(h, &q->call, q->request);
	while (e != ERR_OK && ctl_http_retry(h, &q->call, timeout_ms));
	if (e == ERR_OK && !pass_messages(q, buf_slice(&text))) {
		snprintf(q->call.why, sizeof(q->call.why),
		    "%s sent a malformed message", ctl_http_node(h));
		e = ERR_UNAVAILABLE;
	}
	q->call.text = NULL;
	buf_fini(&text);
	return e;
}
