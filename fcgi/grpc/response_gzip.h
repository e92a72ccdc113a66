/*
 * response_gzip - compressing the messages of a reply.
 *
 * Nearly every gRPC library says that it accepts gzip, which costs far more
 * than reading an event does.  So by default that alone is not enough: see
 * enum conf_compression.
 */
#ifndef FCGI_GRPC_RESPONSE_GZIP_H
#define FCGI_GRPC_RESPONSE_GZIP_H

#include <stdbool.h>

struct request;

/* Whether the reply's headers must name gzip; the same in each run. */
bool compression_is_wanted(const struct request *);

/*
 * If so, compress the reply's body, which has whole messages, in place.  One
 * that is short, would not shrink, or finds no memory stays as it is.
 */
void compression_deflate(struct request *);

#endif
