/*
 * session - a client's connection that speaks Event Store's TCP protocol.
 *
 * It reads packages, and answers heartbeats whatever workers do.  Requests are
 * left to requests.h.  A client that sends more than workers take, or than it
 * reads itself, is not read for a while.
 */
#ifndef GATEWAY_TCP_SESSION_H
#define GATEWAY_TCP_SESSION_H

#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/gateway.h"
#include "gateway/keep_alive.h"
#include "gateway/tcp/requests.h"

enum tcp_session_state {
	TCP_SESSION_NEW, /* its first bytes have not been checked */
	TCP_SESSION_OPEN,
	TCP_SESSION_LEAVING, /* it ends when its requests are answered */
	TCP_SESSION_ENDING   /* it ends when the client has what was sent */
};

struct tcp_session {
	struct connection connection;
	struct gateway *gateway;
	uv_tcp_t *tcp;
	struct connection_ends ends;
	enum tcp_session_state state;
	struct buf in; /* a package that has not come whole */
	struct output_buffer output;
	struct tcp_requests requests;

	struct buf parameters; /* that all its calls have */
	struct buf name;       /* of the connection, given by the client */
	bool is_narrow;        /* the client has event numbers of 32 bits */

	size_t kept;      /* bytes of its requests */
	size_t forwarded; /* bytes from workers since the client had all */
	size_t reserved;  /* of these, for large responses: see call.h */
	size_t request_bytes, response_bytes; /* its shares of the metrics' */
	size_t unread; /* packages sent since the client last had all */
	bool is_reading, has_eof, is_shut;

	/*
	 * By uv_now(): when it last read or sent something, was last sent a
	 * package, when the part in "in" began, and when it began to end.
	 */
	struct keep_alive keep_alive;
	int64_t sent_ms, part_ms, ending_ms;
	size_t unwritten;   /* bytes of the write that is under way */
	int64_t stalled_ms; /* since when that has not changed */
	uv_shutdown_t end;
};

/* Take over a connection and what was read from it; free it when it ends. */
void tcp_session_begin(struct gateway *, uv_tcp_t *,
    const struct connection_ends *, struct slice first);

#endif
