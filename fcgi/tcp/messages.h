/*
 * messages - messages for a client of the TCP protocol, as rill-gateway expects
 * them: see protocol/relay.h and tcp.proto.
 */
#ifndef FCGI_TCP_MESSAGES_H
#define FCGI_TCP_MESSAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/guid.h"
#include "protocol/relay.h"
#include "protocol/tcp.pb-c.h"

struct entry;

/* Add a message after this head, whose payload is ignored. */
void tcp_message_add(struct buf *, struct relay, const ProtobufCMessage *);

/* The head of a request's only response, which mostly has the next command. */
struct relay tcp_response_head(const struct relay *request);

/* Add BadRequest, with a sentence. */
void tcp_message_refusal(struct buf *, uint64_t token, struct slice why);

/* An event's number for a request with these flags: a tombstone's differs. */
int64_t tcp_message_number(unsigned int flags, int64_t number);

/* .NET has the first three groups of a GUID in the other order, and so back. */
struct guid tcp_message_guid(const unsigned char bytes[16]);

struct tcp_record {
	Pb__TcpRecord message;
	struct guid id;
	struct buf type; /* see event_type_as_utf8() */
};

/* An event as a client gets it; the parts are stored here and in the entry. */
struct tcp_event {
	Pb__TcpEvent message;
	struct tcp_record event, link;
};
void tcp_message_set_event(
    struct tcp_event *, unsigned int flags, const struct entry *);

/* Free it once it is in the output, which fails if memory was out. */
void tcp_event_fini(struct tcp_event *, struct buf *output);

/* Let it have its position too, as those of $all and of subscriptions do. */
void tcp_message_set_position(struct tcp_event *, const struct entry *);

#endif
