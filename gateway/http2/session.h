/*
 * session - a client's connection that speaks HTTP/2.
 */
#ifndef GATEWAY_HTTP2_SESSION_H
#define GATEWAY_HTTP2_SESSION_H

#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/gateway.h"
#include "gateway/keep_alive.h"

struct session {
	struct connection connection;
	struct gateway *gateway;
	uv_tcp_t *tcp;
	struct connection_ends ends;
	struct output_buffer output;
	nghttp2_session *h2;
	size_t held;           /* bytes of requests that all its calls hold */
	struct call *favoured; /* is collected while the others wait, or NULL */
	struct buf parameters; /* that all its calls have */
	struct keep_alive keep_alive;
	unsigned int early_resets; /* of unanswered calls, in this second */
	bool has_ended;            /* nothing more is sent to the client */
	bool has_long_reads;       /* its last read did not suit a mux */
	bool has_failed;  /* nghttp2 is unusable: close at the next chance */
	bool is_draining; /* the gateway stops, and has said so */
	bool has_ended_calls;     /* because the gateway stops */
	int64_t began_ms;         /* by uv_now() */
	int64_t lingers_until_ms; /* see LINGER_MS; by uv_now() */
	uv_shutdown_t end;
	LIST_HEAD(call_list, call) calls;
	TAILQ_HEAD(calls_waiting, call) due; /* with news for the client */
};

/* Take over a connection and what was read from it; free it when it ends. */
void http2_session_begin(struct gateway *, uv_tcp_t *,
    const struct connection_ends *, struct slice first);

#endif
