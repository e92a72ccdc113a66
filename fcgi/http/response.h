/*
 * response - the status line and headers of an HTTP response.
 *
 * Every response has the CORS headers, and forbids caching unless its handler
 * says otherwise.  Every 4xx and 5xx has a body that says what is wrong,
 * because web servers replace reason phrases.
 */
#ifndef FCGI_HTTP_RESPONSE_H
#define FCGI_HTTP_RESPONSE_H

#include <stdbool.h>

#include "fcgi/http/formats/json_out.h"
#include "fcgi/http/media.h"
#include "fcgi/server/protocol.h"

/* What HTTP adds to a request.  The texts are static. */
struct http_state {
	enum media sent;            /* the type of the request's body */
	struct media_choice wanted; /* that of the response */
	int status;
	const char *reason;
	const char *allow;        /* the resource's methods */
	const char *content_type; /* NULL: none */
};

/* Tells a browser's EventSource when to reconnect. */
#define HTTP_RECONNECT "retry: 1500\n\n"

extern const struct protocol http_protocol;

/* Set up request->http for a 200. */
void http_begin(struct request *);

bool http_is_head(const struct request *);

/* What prints the body as JSON, with nulls if "kurrentdb_documents" is set. */
struct json_out http_json_body(struct request *);

/* The body, if there is one, is up to the caller. */
void http_set_status(struct request *, int status, const char *reason);

/*
 * Read the request's body.  False: it has more than max bytes, is shorter than
 * its Content-Length or has none, or the connection failed; the request is then
 * refused.
 */
bool http_read_body(struct request *, size_t max);

/* Of a finished reply.  A failed call has the one that HTTP would give. */
int http_final_status(const struct request *);

#endif
