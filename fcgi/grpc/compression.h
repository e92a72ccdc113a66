/*
 * compression - messages that a client has compressed with gzip or deflate.
 */
#ifndef FCGI_GRPC_COMPRESSION_H
#define FCGI_GRPC_COMPRESSION_H

#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"

struct request;

/* The value of grpc-accept-encoding. */
#define COMPRESSION_ACCEPTED "identity,gzip,deflate"

/*
 * Replace the request's body with the inflated message.  After an error the
 * body has what could be inflated.  ERR_UNSUPPORTED: it is in neither format.
 * ERR_INVALID: it is damaged or incomplete.  ERR_TOO_LARGE: it inflates to more
 * than max bytes.  ERR_EVENT_TOO_LARGE: one of its fields does, to far more
 * than max_event_bytes.  A field is checked by the size that it declares,
 * before it is inflated.  ERR_NO_MEMORY.
 */
enum err compression_inflate(struct request *, struct slice, size_t max);

#endif
