/*
 * routes - HTTP's paths, their methods and media types, and their handlers.
 *
 * Each file of handlers ends with a table of resources, which routes.c lists.
 * To add a path, add a row there, describe it in fcgi/openapi.json, and run
 * `make reference`.  A handler returns with a complete response or a failure
 * (see failure.h), or with a deferred write or a wait.
 */
#ifndef FCGI_HTTP_ROUTES_ROUTES_H
#define FCGI_HTTP_ROUTES_ROUTES_H

#include <stdbool.h>

#include "fcgi/server/protocol.h"

struct media_list;

struct resource_method {
	const char *name;
	const struct media_list *consumes; /* NULL: any body, or none */
	const struct media_list *produces; /* NULL: whatever Accept says */
	void (*handle)(struct request *);
	enum handler_need need;
};

/*
 * Rows of the tables.  The status is all of an append's response, so any Accept
 * will do.  ASK() is a GET that only the master answers.
 */
#define RESOURCE_ROW(...)   \
	{                   \
		__VA_ARGS__ \
	}
#define GET(out, f)      RESOURCE_ROW("GET", NULL, out, f, HANDLER_READS)
#define ASK(out, f)      RESOURCE_ROW("GET", NULL, out, f, HANDLER_WAITS)
#define APPEND(in, f)    RESOURCE_ROW("POST", in, in, f, HANDLER_APPENDS)
#define POST(in, out, f) RESOURCE_ROW("POST", in, out, f, HANDLER_WAITS)

#define PUT(in, out, f) RESOURCE_ROW("PUT", in, out, f, HANDLER_WAITS)

#define DELETE(out, f) RESOURCE_ROW("DELETE", NULL, out, f, HANDLER_WAITS)

#define RESOURCE_MAX_METHODS 4

struct resource {
	const char *path; /* see uri_match(); NULL ends a table */
	enum route_callers callers;
	const char *allow; /* Access-Control-Allow-Methods */
	struct resource_method methods[RESOURCE_MAX_METHODS];
};

/* The resource at the request's path, or NULL; fills in request->args. */
const struct resource *routes_find(struct request *);

/* NULL: it has no such method.  HEAD finds GET. */
const struct resource_method *routes_find_method(
    const struct resource *, struct slice name);

/*
 * Check a request against its resource and method, which may be NULL, and
 * choose the media types.  False: the handler must not run.  Either OPTIONS has
 * been answered, or the request has failed with ERR_NO_ROUTE, ERR_BAD_METHOD,
 * ERR_UNSUPPORTED or ERR_NOT_ACCEPTABLE.
 */
bool routes_admit(
    struct request *, const struct resource *, const struct resource_method *);

/* Fail with ERR_NO_ROUTE.  Returns false. */
bool routes_refuse_path(struct request *);

#endif
