/*
 * messages - messages for a client of the TCP protocol, as rill-gateway takes
 * them: see protocol/relay.h and tcp.proto.
 */
#ifndef FCGI_TCP_MESSAGES_H
#define FCGI_TCP_MESSAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "protocol/relay.h"
#include "protocol/tcp.pb-c.h"
#include "store/base/guid.h"

struct entry;

/* Add a message behind this head, whose payload is not looked at. */
void tcp_answer_add(struct buf *, struct relay, const ProtobufCMessage *);

/* The head of the one answer to a request, of which most have the next command.
 */
struct relay tcp_answer_to(const struct relay *request);

/* Add BadRequest, with a sentence. */
void tcp_answer_refusal(struct buf *, uint64_t note, struct slice why);

/* Add the end of a subscription. */
void tcp_answer_dropped(struct buf *, Pb__TcpDropped__Reason);

/* An event's number for a request with these flags: a tombstone's differs. */
int64_t tcp_answer_number(unsigned int flags, int64_t number);

/* .NET has the first three groups of a GUID in the other order, and so back. */
struct guid tcp_answer_guid(const unsigned char bytes[16]);

/* An event as a client gets it; the parts stand in here, and in the entry. */
struct tcp_event {
	Pb__TcpEvent message;
	Pb__TcpRecord event, link;
	struct guid event_id, link_id;
};
void tcp_answer_set_event(
    struct tcp_event *, unsigned int flags, const struct entry *);

/* Let it have its position too, as those of $all and of subscriptions do. */
void tcp_answer_set_position(struct tcp_event *, const struct entry *);

#endif
