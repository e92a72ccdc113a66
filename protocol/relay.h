/*
 * relay - how rill-gateway and a worker talk about a client of Event Store's
 * TCP protocol.
 *
 * The gateway makes gRPC calls to the service rill.Tcp, with the client's
 * credentials as a header.  Each message, in either direction, is
 *
 *   command 1 | flags 1 | token 8 | what the package has after its credentials
 *
 * and the rest is as tcp.proto says.  Correlation ids stay with the gateway.
 */
#ifndef PROTOCOL_RELAY_H
#define PROTOCOL_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/be.h"
#include "lib/buf.h"

/* What the paths of the calls below begin with. */
#define RELAY_SERVICE "/rill.Tcp/"

/* One request, one reply. */
#define RELAY_ASK "/rill.Tcp/Ask"
/*
 * Both ways: appends, deletions and commits, executed in order of arrival.  The
 * token is a request id that is never reused; a reply has that of its request.
 */
#define RELAY_WRITE "/rill.Tcp/Write"
/*
 * One request and many replies; and both ways, for the consumer of a group.
 * The token of a reply is a resume point, never 0.  A request that has one as
 * its token continues after that reply, without a second confirmation.
 */
#define RELAY_FOLLOW  "/rill.Tcp/Follow"
#define RELAY_CONSUME "/rill.Tcp/Consume"

enum tcp_command {
	TCP_NOTHING = 0x00, /* only in the relay: just the head counts */
	TCP_HEARTBEAT = 0x01,
	TCP_HEARTBEAT_REPLY = 0x02,
	TCP_PING = 0x03,
	TCP_PONG = 0x04,
	/* From here to TCP_SCAVENGE most are answered by the next number. */
	TCP_APPEND = 0x82,
	TCP_TRANSACTION_START = 0x84,
	TCP_TRANSACTION_WRITE = 0x86,
	TCP_TRANSACTION_COMMIT = 0x88,
	TCP_DELETE = 0x8a,
	TCP_READ_EVENT = 0xb0,
	TCP_READ_STREAM = 0xb2,
	TCP_READ_STREAM_BACK = 0xb4,
	TCP_READ_ALL = 0xb6,
	TCP_READ_ALL_BACK = 0xb8,
	TCP_READ_FILTERED = 0xba,
	TCP_READ_FILTERED_BACK = 0xbc,
	TCP_READ_FILTERED_BACK_REPLY = 0xbe,
	TCP_SUBSCRIBE = 0xc0,
	TCP_SUBSCRIBED = 0xc1,
	TCP_EVENT = 0xc2,
	TCP_UNSUBSCRIBE = 0xc3,
	TCP_DROPPED = 0xc4,
	TCP_CONSUME = 0xc5,
	TCP_CONSUMING = 0xc6,
	TCP_MESSAGE = 0xc7,
	TCP_GROUP_CREATE = 0xc8,
	TCP_GROUP_DELETE = 0xca,
	TCP_ACK = 0xcc,
	TCP_NAK = 0xcd,
	TCP_GROUP_UPDATE = 0xce,
	TCP_SCAVENGE = 0xd0,
	TCP_SUBSCRIBE_FILTERED = 0xd2,
	TCP_CHECKPOINT = 0xd3,
	TCP_BAD_REQUEST = 0xf0,
	TCP_NOT_HANDLED = 0xf1,
	TCP_AUTHENTICATE = 0xf2,
	TCP_AUTHENTICATED = 0xf3,
	TCP_NOT_AUTHENTICATED = 0xf4,
	TCP_IDENTIFY = 0xf5,
	TCP_IDENTIFIED = 0xf6
};

/*
 * Flags of a request: its client has event numbers of 32 bits; a worker has had
 * this write, and did not answer.
 */
#define RELAY_NARROW  1u
#define RELAY_RETRIED 8u
/* Flags of a reply: more replies follow; the transaction stays open. */
#define RELAY_MORE 2u
#define RELAY_OPEN 4u

#define RELAY_PREFIX 5 /* of gRPC: a zero, and the length of what follows */
#define RELAY_HEAD   10

struct relay {
	unsigned int command, flags;
	uint64_t token;
	struct slice payload;
};

/* Add a message without its payload, of which only the length is used. */
static inline void
relay_add_head(struct buf *b, const struct relay *m)
{
	unsigned char head[RELAY_PREFIX + RELAY_HEAD] = {0};

	be_put32(head + 1, (uint32_t)(RELAY_HEAD + m->payload.n));
	head[RELAY_PREFIX] = (unsigned char)m->command;
	head[RELAY_PREFIX + 1] = (unsigned char)m->flags;
	be_put64(head + RELAY_PREFIX + 2, m->token);
	buf_add(b, head, sizeof(head));
}

static inline void
relay_add(struct buf *b, const struct relay *m)
{
	relay_add_head(b, m);
	buf_add_slice(b, m->payload);
}

/* Parse a message without its prefix.  False: it is too short. */
static inline bool
relay_read(struct relay *m, struct slice s)
{
	const unsigned char *p = (const unsigned char *)s.p;

	if (s.n < RELAY_HEAD)
		return false;
	*m = (struct relay){
	    p[0], p[1], be_get64(p + 2), slice_from(s, RELAY_HEAD)};
	return true;
}

/*
 * For any protocol, SSL_CLIENT_S_DN_CN is the login of a user's certificate if
 * SSL_CIPHER has this value.  lighttpd passes on only a few parameters from a
 * PROXY header, and a web server that checks certificates by rules of its own
 * sets the former too.  No client can make one report such a cipher.
 */
#define RELAY_USER_VERIFIED "verified-by-rill-gateway"

#endif
