/*
 * grpc_read - events of another server, by gRPC's Streams.Read.
 *
 * The request has only what version 20.6 understands, and every later one.
 */
#ifndef MIGRATE_SOURCES_GRPC_READ_H
#define MIGRATE_SOURCES_GRPC_READ_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "migrate/kurrentdb/event_page.h"

struct ctl_call;
struct ctl_http;

/* Of a response: the largest event that a Rill accepts, and some more. */
#define RPC_READ_MAX_BYTES ((size_t)65 << 20)

struct rpc_read {
	struct slice stream; /* empty: $all */
	bool is_back;
	bool at_end;    /* going back: from the newest on; else from here on: */
	int64_t number; /* in a stream */
	/*
	 * In $all.  It need not be an event's, but its commit must be.  Going
	 * forward what stands before it is left out; going back, only that
	 * comes.
	 */
	struct log_position position;
	size_t count;
	bool follows_links; /* those that lead nowhere are left out */
	int64_t timeout_ms; /* see ctl_http_retry() */
};

/*
 * Try once; call->text is the buffer for the response.  The page gets the
 * events in the order in which they were read, and the caller frees it.  If the
 * response breaks off or overflows the buffer, it gets those that arrived
 * whole, so only an empty page is the end.  A missing stream has no events.
 * Returns what rpc_call() does, or ERR_UNAVAILABLE for a malformed response.
 */
enum err rpc_read_try(struct ctl_http *, const struct rpc_read *,
    struct ctl_call *, struct event_page *);

/*
 * Whether a read of $all has failed since the server knows no such position.
 * Such a failure is not transient.
 */
bool rpc_read_is_lost(const struct ctl_call *);

/* rpc_read_try() with a buffer of its own, and retries until timeout_ms. */
enum err rpc_read_get(struct ctl_http *, const struct rpc_read *,
    struct ctl_call *, struct event_page *);

/* The same for the last event of $all. */
enum err rpc_read_last(struct ctl_http *, struct ctl_call *,
    struct event_page *, int64_t timeout_ms);

/*
 * Whether the server refuses the caller a read before it has seen the request.
 * If so, the call becomes that refusal.  libcurl 7.88 drops such an answer if
 * it comes before the body is sent, and reports an error of HTTP/2; so this
 * asks without a body.
 */
bool rpc_read_is_refused(struct ctl_http *, struct ctl_call *);

#endif
