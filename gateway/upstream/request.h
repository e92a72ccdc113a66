/*
 * request - a request that waits for a worker, and how its owner is called
 * back.
 *
 * See worker_pool.h for what it can do.
 */
#ifndef GATEWAY_UPSTREAM_REQUEST_H
#define GATEWAY_UPSTREAM_REQUEST_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "lib/slice.h"

struct channel;
struct mux;

enum worker_failure {
	WORKER_ABSENT,   /* none could be reached for some seconds */
	WORKER_NO_FILES, /* likewise, for lack of a descriptor */
	WORKER_LOST,   /* it ended the connection, or said what is no answer */
	WORKER_UNREAD, /* likewise, but before it read the request: ask again */
	WORKER_SENT_BACK, /* it cannot share a connection: ask again */
	WORKER_STALLED /* it broke off an answer that was not read for too long
			*/
};

/* Called back for who asks; ready and written also from within
 * worker_pool_submit(). */
struct upstream_events {
	/* A worker listens: write the request to upstream_out(). */
	void (*ready)(void *owner);
	/* A part of the answer has come. */
	void (*output)(void *owner, struct slice);
	/* The worker has taken all that was written. */
	void (*written)(void *owner);
	/* It has answered, or will not.  The asker asks nobody now. */
	void (*ended)(void *owner);
	void (*failed)(void *owner, enum worker_failure);
};

struct upstream_request {
	const struct upstream_events *events;
	void *owner;
	/*
	 * A connection that was used before will not do: the worker may just be
	 * closing it, and the request cannot be told again.
	 */
	bool wants_new;
	bool may_share;  /* its request is short, and its answer probably too */
	bool is_duplex;  /* must not change while it asks */
	bool is_sent;    /* its request is written to the end */
	bool must_flush; /* what it said counts, though it leaves without an end
			  */
	struct channel *channel; /* NULL: it waits for one, or asks nobody */
	struct mux *mux;         /* instead of a channel */
	unsigned int mux_id;
	bool is_waiting;
	int64_t until_ms; /* it waits so long */
	TAILQ_ENTRY(upstream_request) link;
};

#endif
