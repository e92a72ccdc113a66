/*
 * send - packages for a TCP client, and the memory that its connection holds.
 */
#ifndef GATEWAY_TCP_SEND_H
#define GATEWAY_TCP_SEND_H

#include "gateway/tcp/session.h"

void tcp_send(struct tcp_session *, unsigned int command,
    const struct correlation *, struct slice payload);

/* The message may have up to five fields, all of them numbers. */
void tcp_send_message(struct tcp_session *, unsigned int command,
    const struct correlation *, const ProtobufCMessage *);

/* Send BadRequest with this sentence, and log it. */
void tcp_send_bad_request(
    struct tcp_session *, const struct correlation *, struct slice why);

/* Update the connection's share of the gateway's unread bytes. */
void tcp_count_unread(struct tcp_session *);

/* Likewise.  False: it holds too many bytes of requests; that is logged. */
bool tcp_has_space(struct tcp_session *);

#endif
