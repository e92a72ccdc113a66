/*
 * memory_streams - KurrentDB's $mem-node-state and $mem-gossip.
 *
 * They are not stored.  Each has one event, which describes the node or its
 * cluster as they are now, and a subscriber gets another one when that changes.
 */
#ifndef FCGI_GRPC_SERVICES_MEMORY_STREAMS_H
#define FCGI_GRPC_SERVICES_MEMORY_STREAMS_H

#include <stdbool.h>

#include "lib/slice.h"

struct read_call;
struct request;

bool memory_streams_has(struct slice name);

/*
 * Serve a read of one of them, or the next turn of a subscription.  False: the
 * request waits, has failed, or must end because the worker is stopping.  It
 * fails with ERR_DENIED for all but $admins, and with ERR_NO_MEMORY.
 */
bool memory_streams_serve(struct request *, struct read_call *);

#endif
