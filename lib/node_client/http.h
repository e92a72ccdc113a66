/*
 * http - requests to a node, by libcurl.
 *
 * The only file that knows libcurl.  It connects to the nodes that it is given,
 * and to where they redirect within http and https, but to no proxy that the
 * environment names.  Login and password go to those nodes alone.
 */
#ifndef LIB_NODE_CLIENT_HTTP_H
#define LIB_NODE_CLIENT_HTTP_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

struct ctl_address;
struct ctl_call;
struct ctl_http;
struct json_t; /* of jansson */

/* A connection that is made by the first call.  All is copied. */
struct ctl_http *ctl_http_open(const struct ctl_address *);
void ctl_http_close(struct ctl_http **);

/* Whether the address was one of gRPC, and whether it has several nodes. */
bool ctl_http_is_grpc(const struct ctl_http *);
bool ctl_http_has_several(const struct ctl_http *);

/* The node that is asked now, for messages; until the next call. */
const char *ctl_http_node(const struct ctl_http *);

/* Another connection to the same, as the same; for another thread. */
struct ctl_http *ctl_http_copy(const struct ctl_http *);

/* The same, as nobody in particular. */
struct ctl_http *ctl_http_copy_anonymous(const struct ctl_http *);

/* End another thread's call at once, and let no later one go well. */
void ctl_http_cancel(struct ctl_http *);

/* Called for each line, without its end.  False: stop, with ERR_IO. */
typedef bool ctl_http_line_f(void *arg, struct slice line);

/*
 * For a request that is sent while its response comes.  Called when all of the
 * body has been sent, and again whenever more of the response may have come,
 * which it may take out of call->text.  It may add to the body.  False: that
 * ends.
 */
typedef bool ctl_http_more_f(void *arg, struct buf *body);

/* Decides the outcome of a gRPC call: see migrate/sources/grpc_call.h. */
typedef enum err ctl_http_check_f(
    struct ctl_http *, struct ctl_call *, enum err);

/* Causes of a failure that the user can do something about. */
enum ctl_http_cause {
	CTL_HTTP_OTHER,
	CTL_HTTP_NO_HOST,   /* of this name */
	CTL_HTTP_NO_PORT,   /* nothing accepts the connection */
	CTL_HTTP_UNTRUSTED, /* the server's certificate */
	CTL_HTTP_BAD_FILE   /* of certificates, or of a key */
};

#define CTL_HTTP_ATOM  "application/vnd.eventstore.atom+json"
#define CTL_HTTP_LINES "application/x-ndjson"

#define CTL_HTTP_WHY_SIZE 600
#define CTL_HTTP_HEADERS  6

struct ctl_call {
	const char *path;   /* below the node's URL, percent-encoded */
	const char *method; /* NULL: POST if there is a body, else GET */
	const char *type;   /* wanted of the response; NULL: any */
	const char *headers[CTL_HTTP_HEADERS]; /* "Name: value", then NULL */
	struct slice body;        /* to be posted; p NULL: this is a GET */
	struct buf *text;         /* gets the body of a 2xx; or NULL */
	ctl_http_line_f *on_line; /* in place of text, one by one; or NULL */
	ctl_http_more_f *more;    /* in place of body, by HTTP/2; or NULL */
	void *arg;
	ctl_http_check_f *check; /* NULL: it is no call of gRPC */
	long seconds;            /* that it may take; 0: while bytes come */
	/* Out: */
	long status;     /* of HTTP; 0: there was no response */
	int grpc_status; /* -1: there was none */
	/* When it failed: */
	enum ctl_http_cause cause;
	bool is_transient;           /* the same call may go well in a moment */
	char why[CTL_HTTP_WHY_SIZE]; /* a sentence: the node's own, if any */
};

/*
 * ERR_NO_STREAM for 404, ERR_DELETED for 410, ERR_DENIED for 401,
 * ERR_WRONG_VERSION, ERR_TOO_LARGE for 413, ERR_INVALID for all else that the
 * node finds wrong with the request; ERR_UNAVAILABLE: there was no response, or
 * the node has failed.  ERR_NO_ROUTE: the node has turned the route off.
 */
enum err ctl_http_call(struct ctl_http *, struct ctl_call *);

/*
 * Whether to retry a failed call: at the next node, or after a delay once all
 * have been tried.  It gives up after timeout_ms without a success (-1: never),
 * or when the user interrupts (progress.h).  The reason for a delay is printed
 * as by ctl_progress_say().
 */
#define CTL_HTTP_ONCE (-2) /* as timeout: not even at another node */
bool ctl_http_retry(
    struct ctl_http *, const struct ctl_call *, int64_t timeout_ms);

/* Let a call that has failed count as one that went well: it brought some. */
void ctl_http_record_success(struct ctl_http *);

/*
 * Make a call, with retries if they may help, for a document, which the caller
 * drops; NULL: there is none.  As ctl_http_call(), and ERR_IO: what came is no
 * JSON.
 */
enum err ctl_http_document(
    struct ctl_http *, struct ctl_call *, int64_t timeout_ms, struct json_t **);

/* Print why a call is retried, as ctl_progress_say() does. */
void ctl_http_report_retry(struct ctl_http *, const struct ctl_call *);

/* A header or trailer of the last response, until the next call; or NULL. */
const char *ctl_http_header(struct ctl_http *, const char *name);

/* A name percent-encoded; the caller frees it. */
char *ctl_http_escape(struct slice name);

/* The path of a stream, /streams/NAME, and what fmt says; likewise. */
char *ctl_http_stream(struct slice name, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* Report why it failed. */
void ctl_http_complain(const struct ctl_call *);

/* The exit status that an error of a call becomes. */
int ctl_http_exit(enum err);

#endif
