/*
 * request - one request on its way through the worker.
 *
 * Everything in it lives as long as the request; each thread has one and uses
 * it again and again, so that its memory is warm.  One that waits is suspended,
 * and its thread goes on with another.
 */
#ifndef FCGI_SERVER_REQUEST_H
#define FCGI_SERVER_REQUEST_H

#include <fcgiapp.h>
#include <stdbool.h>

#include "fcgi/server/failure.h"
#include "fcgi/server/fastcgi/front_trust.h"
#include "fcgi/server/fastcgi/params.h"
#include "fcgi/server/limits/input_budget.h"
#include "fcgi/server/meter.h"
#include "fcgi/server/protocol.h"
#include "fcgi/server/response_cache.h"
#include "fcgi/server/token_mark.h"
#include "fcgi/server/uri.h"
#include "fcgi/server/waiting/duplex.h"
#include "fcgi/server/waiting/poll.h"
#include "fcgi/server/waiting/streaming.h"
#include "fcgi/server/waiting/suspension.h"
#include "fcgi/server/waiting/waiting.h"
#include "lib/logging/trace_context.h"
#include "store/accounts/account.h"
#include "store/events/name.h"
#include "store/events/page.h"

struct connection;
struct server;
struct identity;
struct http_state;
struct pending;

#define REQUEST_MAX_ARGS 4
#define REQUEST_ID_SIZE  65

/* Where it is on its way, and so who has it: nobody else touches it. */
enum request_state {
	REQUEST_EMPTY,     /* there is none, only its memory */
	REQUEST_READING,   /* a thread hears the web server say it */
	REQUEST_QUEUED,    /* it waits for a thread: see queue.h */
	REQUEST_RUNNING,   /* a thread serves it: its reply is being made */
	REQUEST_WRITING,   /* the same, and left is an append to carry out */
	REQUEST_WAITING,   /* the same, and to be suspended now */
	REQUEST_SUSPENDED, /* without a thread: see waiting/suspension.h */
	REQUEST_DUE,       /* what it waited for has come: a thread takes it */
	REQUEST_SENDING    /* its reply is complete, and goes out */
};

struct request {
	enum request_state state;
	struct request *next; /* in whatever list it is */
	struct server *server;
	const struct protocol *protocol;
	bool as_kurrentdb; /* by its rules, not Rill's: route_begin() decides */
	bool has_default_limits; /* at least; see kurrentdb_limits */
	FCGX_Request fcgx;
	struct mux_call *mux_call; /* NULL: it has a connection of its own */
	bool is_whole;             /* all of it has come */
	struct slice headers[HEADERS]; /* p NULL: was not sent */
	struct params_info notes;      /* on them */
	enum front_level front_level;
	struct account_mark account; /* of who asks; number -1: none */
	struct token_mark token;     /* likewise */
	struct identity *who;        /* asks; NULL: anybody */
	bool has_non_ascii_login;    /* or such a password */
	struct uri uri;
	const char *route;                    /* its path, with * for names */
	enum route_callers callers;           /* of that route */
	struct slice args[REQUEST_MAX_ARGS];  /* the route's placeholders */
	char meta_name[STREAM_MAX_META_NAME]; /* room for a name */
	struct buf body;
	struct input_reservation input;
	struct buf base; /* what links begin with */
	struct failure failure;
	struct reply reply;
	struct streaming streaming; /* if the reply is streamed */
	struct duplex duplex;       /* if the call is one */
	struct page *page;          /* from request_begin() on */
	struct answer_basis basis;  /* all zero: it is made each time */
	struct waiting wait;
	struct polling poll;
	struct meter_call meter;
	struct meter_append append;
	uint32_t caller; /* of callers_begin(); 0: there is none */

	/*
	 * What the layers above keep here; it is opaque to the server.  The
	 * first two are allocated once and reused.  The context lasts from one
	 * run of a handler to the next, and is freed when the request ends.
	 */
	struct http_state *http;
	struct pending *pending;
	void *context;
	void (*free_context)(void *);

	int answering_ms; /* how long nothing of the answer may be taken */
	int64_t came_us;  /* in clock_mono_us() */
	char id[REQUEST_ID_SIZE]; /* in the log */
	struct trace_context trace;
	struct buf room; /* of the decoded URI */
	struct buf out;  /* the answer's headers */
};

/* Change the state; request.c has the steps that there are. */
void request_step(struct request *, enum request_state);

struct request *request_make(struct server *);

/* Closes its connection, if it has one. */
void request_free(struct request **);

/*
 * Read a request from a connection, which belongs to it from now on.  It fails
 * when the web server says nothing for more than ms; request_limit_silence()
 * sets another limit.  False: no request came, and the connection is closed.
 */
bool request_receive(struct request *, struct connection, int ms);
void request_limit_silence(struct request *, int ms);

/*
 * Set the request up from what the web server said, also to serve it again from
 * the start.  What this thread logs is about it from now on, until it ends or
 * is suspended.
 */
void request_begin(struct request *);

/* Go on with a request that is due, as it was left. */
void request_resume(struct request *);

/* Free memory that a request does not need while it waits. */
void request_rest(struct request *);

/* Give such memory to a request that has none. */
void request_lend(struct request *from, struct request *to);

/*
 * Give another, in place of its own, the memory that an append does not need
 * once its body is read.
 */
void request_pass_on(struct request *from, struct request *to);

/*
 * Send the reply, which the protocol has finished; keep or close the
 * connection, and free large buffers.  A streamed reply may leave the request
 * REQUEST_WAITING for room; it must then be suspended.
 */
void request_end(struct request *);

bool request_has(const struct request *, enum request_header);
struct slice request_header(const struct request *, enum request_header);

/* Whether it was sent under its newer name, Kurrent-* for ES-*. */
bool request_is_newer(const struct request *, enum request_header);

/* Keep a header out of core files.  To be called before the body is read. */
void request_wipe_header(struct request *, enum request_header);

/* The value of a query parameter; empty when it is not there. */
struct slice request_query(struct request *, const char *name);

#endif
