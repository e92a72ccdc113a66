/*
 * route - from method and path to the function that answers.
 *
 * The tables of routes.h are searched in order, so literal paths stand before
 * those with placeholders.  docs/api/conventions.md, "Errors", has the order
 * of checks.
 */
#ifndef FCGI_WORKER_ROUTE_H
#define FCGI_WORKER_ROUTE_H

#include "fcgi/http/routes.h"
#include "store/base/err.h"

/* What a request asks for. */
struct route {
	enum err fault;                  /* of its URI; why says more */
	const char *why;                 /* static */
	const struct resource *resource; /* NULL: there is none at the path */
	const struct resource_method *method; /* NULL: it has no such */
};

/* Find it.  This waits for nothing. */
struct route route_find(struct request *);

/*
 * Answer the request: afterwards its reply is complete, or it has something to
 * write, see pending.h, or it waits, see poll.h.
 */
void route_request(struct request *, const struct route *);

#endif
