/*
 * route - from a request to its protocol and handler, and back to its reply.
 *
 * fcgi/openapi.json has the order of the checks.
 */
#ifndef FCGI_WORKER_ROUTE_H
#define FCGI_WORKER_ROUTE_H

#include "fcgi/grpc/services/services.h"
#include "fcgi/http/routes/routes.h"
#include "lib/err.h"

struct route {
	enum err fault;                  /* of the URI */
	const char *why;                 /* static; says more about the fault */
	const struct resource *resource; /* NULL: there is none at the path */
	const struct resource_method *method; /* NULL: it has no such method */
	const struct grpc_method *call; /* NULL: it is a resource of HTTP */
};

/*
 * Set the request up for a run from its start, pick its protocol, and find its
 * route.  This waits for nothing.
 */
struct route route_begin(struct request *);

/*
 * Check the request and run its handler.  Afterwards the request waits (see
 * fcgi/server/waiting/suspension.h), has a write to carry out (see
 * fcgi/service/pending_write.h), or is ready to end.
 */
void route_request(struct request *, const struct route *);

/*
 * Have the protocol finish the reply, log a failure of the server, and call
 * request_end().
 */
void route_end(struct request *);

bool route_is_reset(const struct route *);

#endif
