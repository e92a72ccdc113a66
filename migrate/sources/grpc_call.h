/*
 * grpc_call - calls by gRPC, over http.h.
 */
#ifndef MIGRATE_SOURCES_GRPC_CALL_H
#define MIGRATE_SOURCES_GRPC_CALL_H

#include <stdint.h>

#include "lib/node_client/http.h"
#include "store/events/protobuf.h"

/* Statuses that callers tell apart. */
#define RPC_UNKNOWN         2
#define RPC_INVALID         3
#define RPC_UNIMPLEMENTED   12
#define RPC_UNAUTHENTICATED 16

/*
 * Make a call of which path and text are set.  text gets the messages, see
 * protobuf_next(); if the call fails, those that came before.  Of several nodes
 * the leader has to answer.  Returns what ctl_http_call() does for a status of
 * the same meaning; a call that the server does not have is ERR_INVALID.
 */
enum err rpc_call(
    struct ctl_http *, struct ctl_call *, const ProtobufCMessage *request);

/* The same for several messages, which call->body has, or call->more adds. */
enum err rpc_call_stream(struct ctl_http *, struct ctl_call *);

/* Whether a call has reached a server that has it, however it ended. */
bool rpc_has_response(const struct ctl_call *);

/* A call of which the caller wants each message, taken apart. */
struct rpc_request {
	struct ctl_call call; /* its path is set */
	const ProtobufCMessage *request;
	const ProtobufCMessageDescriptor *kind;       /* of the responses */
	void (*each)(void *arg, const void *message); /* which is borrowed */
	void *arg;
};

/*
 * Make it, with retries if they may help: see ctl_http_retry().  Messages are
 * passed on only when the call has gone well.  As rpc_call(), and
 * ERR_UNAVAILABLE for a malformed message.
 */
enum err rpc_send(struct ctl_http *, struct rpc_request *, int64_t timeout_ms);

#endif
