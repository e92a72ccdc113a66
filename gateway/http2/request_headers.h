/*
 * request_headers - the head of a call, as a worker receives it.
 *
 * Headers become parameters of CGI: accept-language is HTTP_ACCEPT_LANGUAGE.
 * One with other characters than letters, digits and hyphens in its name is
 * left out, for another spelling could forge what a worker trusts.
 */
#ifndef GATEWAY_HTTP2_REQUEST_HEADERS_H
#define GATEWAY_HTTP2_REQUEST_HEADERS_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/logging/trace_context.h"

#define REQUEST_HEAD_MAX   32768 /* bytes of names and values */
#define REQUEST_FIELDS_MAX 128
#define REQUEST_ID_SIZE    65 /* with the NUL */

/* A new one is request_empty. */
struct request {
	struct buf parameters; /* made by fastcgi_add_pair() */
	unsigned int nfields;
	bool is_too_large; /* it broke a limit, and fields are missing */
	bool is_grpc;
	bool is_duplex; /* answered while it arrives: see call.h */
	bool is_append, is_read, is_consumer; /* by gRPC */
	bool may_be_foreign; /* a web page or another machine may ask */
	bool may_be_apache;  /* it has mod_proxy's X-Forwarded-Server */
	bool wants_details;  /* errors need grpc-status-details-bin */
	bool expects_continue;
	bool is_for_gateway;
	bool has_path, has_host;
	int64_t length;     /* of the body, as declared; -1: it is not */
	int64_t timeout_ms; /* by which it must be answered; -1: any time */
	char id[REQUEST_ID_SIZE]; /* "": the client gave none that will do */
	struct trace_context trace;
};

extern const struct request request_empty;

void request_fini(struct request *);

/*
 * Parse a field of HTTP/2: ":path", "accept", ...  What comes twice is
 * forwarded twice: the worker knows which headers may.
 */
void request_add(struct request *, struct slice name, struct slice value);

#endif
