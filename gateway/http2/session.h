/*
 * session - a client's connection that speaks HTTP/2.
 */
#ifndef GATEWAY_HTTP2_SESSION_H
#define GATEWAY_HTTP2_SESSION_H

#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/output_buffer.h"

struct call;
struct gateway;

struct session {
	struct gateway *gateway;
	uv_tcp_t *tcp;
	struct output_buffer output;
	nghttp2_session *h2;
	size_t held; /* bytes of all its calls that are counted as unread */
	struct buf parameters; /* that all its calls have */
	int64_t alive_ms;      /* when it last took or said something */
	int64_t asked_ms;      /* when it was last asked if it is there */
	bool is_asked;         /* and has said nothing since */
	bool has_ended;        /* nothing more is said to the client */
	uv_shutdown_t end;
	LIST_HEAD(call_list, call) calls;
	TAILQ_HEAD(calls_waiting, call) due; /* with news for the client */
	LIST_ENTRY(session) link;
};

/* Take a connection, which is freed at its end, and what was read from it. */
void http2_session_begin(struct gateway *, uv_tcp_t *, struct slice first);

/*
 * To be called each second, with uv_now(): end requests that do not come whole
 * in time, and the connection if nobody is there.
 */
void session_check(struct session *, int64_t now);

/* Tell the client to make no more calls here.  It ends with the last one. */
void session_take_leave(struct session *);

/* End the calls under way, and say that the gateway stops. */
void session_end_calls(struct session *);

/* Break it off. */
void session_close(struct session *);

#endif
