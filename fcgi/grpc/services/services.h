/*
 * services - the methods that gRPC clients can call.
 *
 * Each file of handlers ends with a table of them, which services.c lists.  A
 * handler returns with its messages in the reply's body or with a failure (see
 * failure.h), or with a deferred write or a wait.
 */
#ifndef FCGI_GRPC_SERVICES_SERVICES_H
#define FCGI_GRPC_SERVICES_SERVICES_H

#include <stdbool.h>

#include "fcgi/server/protocol.h"

struct read_options;

#define GRPC_GROUPS                                     \
	"/event_store.client.persistent_subscriptions." \
	"PersistentSubscriptions/"

#define GRPC_CONNECTORS "/eventstore.connectors.v1.Connectors"

struct grpc_method {
	const char *path; /* see uri_match(); NULL ends a table */
	enum route_callers callers;
	void (*handle)(struct request *);
	enum handler_need need;
	bool writes; /* grpc_check_leader() comes first */
};

/* All tables.  The first two hold the duplex calls. */
#define GRPC_DUPLEX_SERVICES 2
#define GRPC_SERVICES        14
extern const struct grpc_method *const grpc_services[GRPC_SERVICES];
extern const struct grpc_method grpc_batch_append_methods[];

/*
 * The method at the request's path, in one table or in all; NULL: there is
 * none.
 */
const struct grpc_method *grpc_find_method(
    struct request *, const struct grpc_method *table);
const struct grpc_method *grpc_find_service(struct request *);

/*
 * For a write with requires-leader: a replica fails with ERR_REDIRECT, so that
 * the client moves.  While no master is known, the write goes ahead and waits
 * for one.  A malformed header is ERR_INVALID.
 */
bool grpc_check_leader(struct request *);

/*
 * Whether this node may run the method: as grpc_check_leader() if it writes.
 * With strict_leader, a replica fails every call about a group: a change with
 * ERR_REDIRECT, a query with ERR_NOT_MASTER.  A consumer is redirected only
 * when its options have come, or grpc.aio reports "Internal error from Core".
 */
bool grpc_check_role(struct request *, const struct grpc_method *);

/*
 * For a read with requires-leader, which most clients send unasked: as
 * read_catch_up().
 */
bool grpc_await_leader(struct request *, struct read_options *);

#endif
