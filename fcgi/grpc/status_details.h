/*
 * status_details - the trailer grpc-status-details-bin, which the calls of
 * protocol v2 send with every error.
 *
 * It is a google.rpc.Status with two details: an ErrorInfo that names the
 * reason, and a message with the facts.  Some clients read only the first
 * detail and others only the last.
 */
#ifndef FCGI_GRPC_STATUS_DETAILS_H
#define FCGI_GRPC_STATUS_DETAILS_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "fcgi/grpc/code.h"
#include "lib/slice.h"

struct buf;
struct request;

/* Both must be the same as in the other trailers: Python's client compares. */
struct status_details {
	enum grpc_code code;
	struct slice message;
};

/* Whether the request is a call of protocol v2's streams service. */
bool status_details_required(const struct request *);

/* How that service, or that of indexes, names one of its own errors. */
struct status_reason {
	const char *reason;
	const char *type; /* of its facts, without package and ErrorDetails */
};

/* Add the trailer for such an error.  facts is NULL if it has no type. */
void status_details_add(struct buf *trailers, struct status_details,
    struct status_reason, const ProtobufCMessage *facts);

/* Add it for any other failure of the request. */
void status_details_add_common(
    struct buf *trailers, struct status_details, const struct request *);

#endif
