/*
 * grpc_call - calls by gRPC that send one message, over http.h.
 */
#ifndef MIGRATE_SOURCES_GRPC_CALL_H
#define MIGRATE_SOURCES_GRPC_CALL_H

#include <stdint.h>

#include "rillctl/client/http.h"
#include "store/events/protobuf.h"

/* Statuses that callers tell apart. */
#define CTL_GRPC_UNKNOWN         2
#define CTL_GRPC_INVALID         3
#define CTL_GRPC_UNIMPLEMENTED   12
#define CTL_GRPC_UNAUTHENTICATED 16

/*
 * Make a call of which path and text are set.  text gets the messages, see
 * message_take(); if the call fails, those that came before.  Of several nodes
 * the leader has to answer.  Returns what ctl_http_call() does for a status of
 * the same meaning; a call that the server does not have is ERR_INVALID.
 */
enum err ctl_grpc_call(
    struct ctl_http *, struct ctl_call *, const ProtobufCMessage *request);

/* Whether a call has reached a server that has it, however it ended. */
bool ctl_grpc_is_answered(const struct ctl_call *);

/* A call of which the caller wants each message, taken apart. */
struct ctl_grpc_question {
	struct ctl_call call; /* its path is set */
	const ProtobufCMessage *request;
	const ProtobufCMessageDescriptor *kind;       /* of the answers */
	void (*each)(void *arg, const void *message); /* which is borrowed */
	void *arg;
};

/*
 * Make it, again and again if that may help: see ctl_http_again().  Messages
 * are passed on only when the call has gone well.  As ctl_grpc_call(), and
 * ERR_UNAVAILABLE for a malformed message.
 */
enum err ctl_grpc_ask(
    struct ctl_http *, struct ctl_grpc_question *, int64_t patience_ms);

#endif
