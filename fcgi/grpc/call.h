/*
 * call - the framing of a gRPC call: messages in, messages and trailers out.
 *
 * The reply is printed as CGI, in chunks that end with trailers, or as headers
 * alone if it has no messages.  The server in front makes HTTP/2 of that.
 */
#ifndef FCGI_GRPC_CALL_H
#define FCGI_GRPC_CALL_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>

#include "fcgi/server/protocol.h"

extern const struct protocol grpc_protocol;

/* Whether a request's Content-Type says that it is a call. */
bool grpc_is_call(const struct request *);

/* Whether the web server in front can carry one.  Fails with ERR_NO_ROUTE. */
bool grpc_check_front(struct request *);

/*
 * Read the next message of an append into request->body, inflated if need be;
 * *used counts the call's bytes.  ERR_APPEND_TOO_LARGE: the pending events are
 * beyond max_append_bytes, or the message alone is far beyond.  Other failures:
 * ERR_INVALID, ERR_UNSUPPORTED, ERR_UNAVAILABLE, ERR_NO_MEMORY, ERR_OVER_LIMIT.
 */
enum received call_read_append(struct request *, size_t *used);

/*
 * Read the only message of a call.  Fails likewise, but with ERR_TOO_LARGE
 * beyond max bytes.
 */
bool call_read_only(struct request *, size_t max);

/*
 * The same, and decode it as protobuf_read() does.  NULL: the request has
 * failed.
 */
void *call_message(
    struct request *, const ProtobufCMessageDescriptor *, size_t max);

#endif
