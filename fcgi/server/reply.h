/*
 * reply - the bytes that go back to the client, while they are put together.
 */
#ifndef FCGI_SERVER_REPLY_H
#define FCGI_SERVER_REPLY_H

#include <stdbool.h>

#include "lib/buf.h"

/* A longer body is refused: pretty printing can grow a page 60 times. */
#define REPLY_MAX_BODY ((size_t)256 << 20)

/* Each line of headers and trailers ends with CRLF. */
struct reply {
	struct buf headers;
	struct buf own_headers; /* see reply_own_header() */
	struct buf body;
	struct buf trailers;
	bool is_streamed; /* more will follow the body */
};

/* Forget the last reply, but keep its memory. */
void reply_reset(struct reply *);
void reply_fini(struct reply *);

/* Add a header; the value has no line breaks. */
void reply_header(struct reply *, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Add a header that belongs to this request alone, such as its id.  The
 * response cache does not keep it.
 */
void reply_own_header(struct reply *, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* The value of a header that reply_header() added; p NULL: there is none. */
struct slice reply_find(const struct reply *, const char *name);

/* Whether memory ran out for any part, or the body grew too long. */
bool reply_is_cut(const struct reply *);

/* What the web server is sent, in this order. */
struct answer {
	struct slice head, body, tail;
};

#endif
