/*
 * relay - requests of TCP clients, as the gateway relays them in gRPC calls:
 * see protocol/relay.h.
 */
#ifndef FCGI_TCP_RELAY_H
#define FCGI_TCP_RELAY_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "protocol/relay.h"

struct request;

#define RELAY_MALFORMED "The message is malformed."

/* Read the call's only message.  Fails as call_read_only(). */
bool relay_receive(struct request *, struct relay *);

/*
 * Decode its payload into the request's page.  NULL: it has failed with
 * ERR_INVALID.
 */
void *relay_decode(
    struct request *, const struct relay *, const ProtobufCMessageDescriptor *);

/*
 * Append NotHandled to the reply.  It names the master, or if none is known
 * tells the client to try again.
 */
void relay_redirect(struct request *, uint64_t token);

#endif
