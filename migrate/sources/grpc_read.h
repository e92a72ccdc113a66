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

/* Of an answer: the longest event that a Rill takes, and some more. */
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
 * Make one try; call->text is room for the answer.  The part gets the events in
 * the order in which they were read, and the caller frees it.  If the answer
 * breaks off, or is longer than the room, those that came whole are all there
 * is; so only a part without events is the end.  A stream that is not there has
 * none.  Returns what rpc_call() does, and ERR_UNAVAILABLE if the answer
 * makes no sense.
 */
enum err rpc_read_try(struct ctl_http *, const struct rpc_read *,
    struct ctl_call *, struct event_page *);

/* The same with room of its own, and again for as long as the reading says. */
enum err rpc_read_get(struct ctl_http *, const struct rpc_read *,
    struct ctl_call *, struct event_page *);

/* The same for the last event of $all. */
enum err rpc_read_last(struct ctl_http *, struct ctl_call *,
    struct event_page *, int64_t timeout_ms);

#endif
