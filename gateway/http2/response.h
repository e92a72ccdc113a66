/*
 * response - a worker's response to a call, on its way to the client.
 *
 * The body is kept only until the client has space for it; the worker is not
 * read meanwhile.  Of a gRPC call, short messages go out whole or not at all,
 * so that the call can nearly always be ended with a status.
 */
#ifndef GATEWAY_HTTP2_RESPONSE_H
#define GATEWAY_HTTP2_RESPONSE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"

struct call;

/* All zero: nothing has come.  The offsets count from the body's start. */
struct response_body {
	struct buf kept;    /* the last bytes that have come */
	uint64_t received;  /* how many have */
	uint64_t sent;      /* how many nghttp2 has taken */
	uint64_t whole;     /* where the last whole message ends */
	uint64_t last_ends; /* where the last one ends whose length is known */
};

/* A cgi_body_f: add to the call's body.  False: memory has run out. */
bool response_add(void *call, struct slice);

/* Forget the body, or all of it that has not been sent. */
void response_discard(struct call *);

/*
 * Forget a gRPC message that has not come whole.  False: the client has a part
 * of it, so no trailers can follow.
 */
bool response_drop_part(struct call *);

/* Whether to read more from the worker now. */
bool response_wants_more(const struct call *);

/* Send the client what has come since the last time. */
void response_send(struct call *);

/* Let the client send n more bytes of its request. */
void response_open_window(struct call *, size_t n);

/* Have response_send() called before the loop waits. */
void response_schedule(struct call *);

/* Send status 100 to a client that waits for it before it sends the body. */
void response_send_continue(struct call *);

#endif
