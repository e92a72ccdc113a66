/*
 * compression - requests in gzip or deflate, and responses in gzip.
 */
#ifndef FCGI_GRPC_COMPRESSION_H
#define FCGI_GRPC_COMPRESSION_H

#include <stdbool.h>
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

/*
 * Whether the reply's headers must name gzip; the same in each run.  Nearly
 * every gRPC library accepts gzip, which costs far more than reading an event.
 * So by default that alone is not enough: see enum conf_compression.
 */
bool compression_is_wanted(const struct request *);

/*
 * If so, compress the reply's body, which has whole messages, in place.  One
 * that is short, would not shrink, or finds no memory stays as it is.
 */
void compression_deflate(struct request *);

#endif
