/*
 * reply - what goes back to the client.
 *
 * The one place where HTTP statuses are made of errors.  Every answer has the
 * CORS headers, and says that no cache may keep it unless a handler says
 * otherwise.  Every 4xx and 5xx has a line of text that says what is wrong:
 * front servers replace reason phrases.
 *
 * What a gRPC client is told is made of the same: see grpc.h.
 */
#ifndef FCGI_SERVER_REPLY_H
#define FCGI_SERVER_REPLY_H

#include <stdbool.h>

#include "store/base/buf.h"
#include "store/base/err.h"

/* A longer body is refused: pretty printing can grow a page 60 times. */
#define REPLY_MAX_BODY ((size_t)256 << 20)

struct reply {
	int status;
	const char *reason;       /* static */
	const char *allow;        /* the resource's methods; static */
	const char *content_type; /* static; NULL: none */
	bool without_body;        /* the request was a HEAD */
	bool goes_on;             /* more than the body will come */
	bool is_grpc;             /* it is told as gRPC has it: see grpc.h */
	int grpc_status;          /* there, of a refusal; 0: by the status */
	const char *exception;    /* there, its name; NULL: none; static */
	bool is_anybodys;         /* there, who asks has not signed in */
	struct buf trailers;      /* there, further ones, each with CRLF */
	bool to_web_ui;           /* a 401 must not call up a dialog */
	bool tells_charset; /* a 401 asks for UTF-8: the login may have come in
			       another encoding */
	struct buf headers; /* further headers, each with CRLF */
	struct buf own_headers; /* likewise, but of this request alone */
	struct buf allowed; /* more headers that scripts of other origins may
			       send: their names, each behind ", " */
	struct buf body;
};

/* Forget the last answer, keep the memory; it is a 200 again. */
void reply_reset(struct reply *);
void reply_fini(struct reply *);

/* Add a header; the value has no line breaks. */
void reply_header(struct reply *, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/*
 * Add a header that belongs to this request alone, such as its id or a note on
 * what it sent.  An answer that is remembered is given to others without it.
 */
void reply_own_header(struct reply *, const char *name, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

/* The value of a header that reply_header() added; p NULL: there is none. */
struct slice reply_find(const struct reply *, const char *name);

/* Add the header that says how to log in; reply_refuse() does so with a 401. */
void reply_challenge(struct reply *);

/*
 * Make a refusal an answer after which a browser's EventSource tries again:
 * after one of 5xx it never does.  The line of text becomes a comment.
 */
#define REPLY_COME_BACK "retry: 1500\n\n"
void reply_come_back(struct reply *);

/* Set a status; the body, if there is one, is the caller's. */
void reply_status(struct reply *, int status, const char *reason);

/*
 * Set a status, with a line of text as the body.  The line begins with reason,
 * the reference's phrase, which is static.
 */
void reply_refuse(struct reply *, int status, const char *reason);

/*
 * The same with a further sentence of explanation.  Returns false, as a check
 * does that is not passed.
 */
bool reply_refuse_why(
    struct reply *, int status, const char *reason, const char *why);

/* The answer to what the store said; not for ERR_OK. */
void reply_error(struct reply *, enum err);

/* Its cause, for the log, if it is the server's failure; else NULL. */
const char *reply_failure(enum err);

/*
 * If memory did not suffice for the answer, make it a 503; if it is too long, a
 * 413.
 */
void reply_settle(struct reply *);

/* What the front server is sent. */
struct answer {
	struct slice head, body, tail;
};

/*
 * Write the headers to out.  Returns what is to be sent: these and the reply's
 * body, or a 503 if memory ran out on the way.
 */
struct answer reply_print(struct reply *, struct buf *out);

#endif
