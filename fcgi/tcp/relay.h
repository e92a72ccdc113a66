/*
 * relay - what all requests of the TCP protocol share; see protocol/relay.h.
 *
 * What is refused as a gRPC call, the gateway turns into BadRequest,
 * NotAuthenticated or NotHandled.
 */
#ifndef FCGI_TCP_RELAY_H
#define FCGI_TCP_RELAY_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "protocol/relay.h"

struct request;

#define RELAYED_MALFORMED "The message is malformed."

/* Read the call's one message.  False: the reply says what is wrong. */
bool relayed_read(struct request *, struct relay *);

/* Take its payload apart, in the page.  NULL: the reply says that it cannot be.
 */
void *relayed_message(
    struct request *, const struct relay *, const ProtobufCMessageDescriptor *);

/* Whether another node is known to be the master. */
bool relayed_is_replica(const struct request *);

/*
 * Add NotHandled to the body of the reply: where the master is, or else that
 * the client is to try again.
 */
void relayed_name_master(struct request *, uint64_t note);

#endif
