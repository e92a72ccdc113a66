/*
 * call - one request of a client, on its way to a worker and back.
 *
 * It is a stream of its session.  The request is collected until it has ended,
 * or is long, and then sent to a worker, whose time is expensive.  The response
 * goes out as it comes, as fast as the client reads.  Large requests of one
 * connection are collected one after another, so that they fit into memory.
 *
 * A duplex call is forwarded at once.  Its worker is sent the body as soon as
 * the response has begun in chunks, and not before: so it can read the head by
 * libfcgi, and then take over the connection.
 */
#ifndef GATEWAY_HTTP2_CALL_H
#define GATEWAY_HTTP2_CALL_H

#include <nghttp2/nghttp2.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "gateway/http2/request_headers.h"
#include "gateway/http2/response.h"
#include "gateway/metrics.h"
#include "gateway/upstream/cgi_response.h"
#include "gateway/upstream/worker_pool.h"

/* As much of a request as may come before somebody reads it. */
#define CALL_WINDOW 131072

/* In front of a gRPC message; the last four bytes are its length. */
#define CALL_MESSAGE_HEAD 5

struct call_timer;
struct session;

/*
 * For a gRPC call that is refused before its client has sent a message.
 *
 * .NET's clients open a call, write, and only then read.  If the call has ended
 * by then, the write fails with "Cancelled" or with a status that lacks its
 * trailers.  So the refusal is held until the first message has come, but not
 * for long: some clients wait for the response's headers before they write.
 */
struct early_end {
	uint64_t received; /* bytes of the body */
	uint32_t length;   /* of its first message, once that is known */
	bool is_held;      /* the client is sent nothing for now */
};

struct call {
	struct session *session;
	int32_t id; /* of the stream */
	LIST_ENTRY(call) link;
	int64_t since_ms; /* when its request began, or last got further */

	struct request request;
	struct buf body;   /* not yet sent to a worker */
	size_t message;    /* of gRPC: where in the body the next one begins */
	size_t unconsumed; /* bytes that no worker has taken yet */
	size_t ahead;      /* of these, for which the window was reopened */
	bool has_head;     /* all of its headers have come */
	bool is_whole;     /* all of the request has come */
	bool is_forwarded; /* a worker has it, or will */
	bool is_for_web;   /* it goes to the web server instead */
	bool holds_back;   /* the body, until the response begins */
	bool is_aborted;   /* its worker is sent no more: see call_drain() */
	struct upstream_request upstream;
	unsigned int retries;     /* since a worker ended before it had read */
	struct call_timer *timer; /* NULL: none */

	struct cgi_response response;
	size_t unwanted; /* bytes that the web server sends before it */
	struct response_body out;
	struct early_end early_end;
	bool has_response; /* nothing more will come from a worker */
	bool has_begun;    /* the client was sent the head */
	bool is_reset;     /* it is sent nothing more */
	bool lingers;      /* answered at since_ms, and yet to be reset */
	bool is_due;       /* there is news for the client */
	TAILQ_ENTRY(call) due;

	size_t held; /* bytes of the request that are counted as unread */
	enum outcome outcome;
};

struct call *call_new(struct session *, int32_t id);

/* The stream is closed, or the connection: whoever answers learns it. */
void call_free(struct call *);

/* The head has come, and stands in request; is_whole if there is no body. */
void call_on_head(struct call *);

void call_on_body(struct call *, struct slice);

/* The request has ended behind its body, and is_whole. */
void call_on_end(struct call *);

/* The response has been sent to its end. */
void call_sent(struct call *);

/*
 * Once a second, with now by uv_now(): end the call if its request is overdue
 * or it has lingered long enough, and resume it if it has been waiting for one
 * that gets no further.
 */
void call_check(struct call *, int64_t now);

/*
 * The gateway begins to stop.  A consumer's worker is asked to end the call,
 * since only it can name the group that was dropped.  Other calls continue.
 */
void call_drain(struct call *);

/* End it, for the gateway stops. */
void call_stop(struct call *);

#endif
