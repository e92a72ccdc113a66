/*
 * request_body - the body of a request, as it comes from the web server.
 *
 * libfcgi's copies of it are wiped, since it may be somebody's password.
 */
#ifndef FCGI_SERVER_FASTCGI_REQUEST_BODY_H
#define FCGI_SERVER_FASTCGI_REQUEST_BODY_H

#include <stdbool.h>
#include <stddef.h>

struct request;

/* A body of this size costs nothing: every thread keeps that much anyway. */
#define REQUEST_BODY_SMALL 8192

/*
 * As buf_room() for the body, which counts against the budget.  If that is
 * exhausted, the body fails as if memory had run out.
 */
char *request_body_reserve(struct request *, size_t n);

/* The body is not needed any more; if it is large, free its memory. */
void request_body_drop(struct request *);

/*
 * Add to the body what comes next of it, at most n bytes; less only at its end,
 * or where the connection failed, which request_body_is_cut() reports.  For
 * bodies whose length nobody knows before.
 */
size_t request_body_read_part(struct request *, size_t n);
bool request_body_is_cut(const struct request *);

/*
 * Read the body to its end and forget it, within bounds of time and size.
 * False: it did not come in time, or the connection is broken.
 */
bool request_body_skip(struct request *);

/* The same after the response, when the client may be slow to continue. */
bool request_body_skip_rest(struct request *);

/* Skip what has come, without waiting for more. */
void request_body_skip_ready(struct request *);

/* Leave the rest unread.  The connection is closed after the response. */
void request_body_end(struct request *);

/*
 * Overwrite what was read last of libfcgi's buffer, which it frees as it is:
 * bytes that could be put back.
 */
void request_body_wipe(struct request *);

#endif
