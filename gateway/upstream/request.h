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
	WORKER_ABSENT,    /* none could be reached for some seconds */
	WORKER_NO_FILES,  /* likewise, for lack of a descriptor */
	WORKER_LOST,      /* it closed the connection, or sent garbage */
	WORKER_UNREAD,    /* likewise, but before it read the request: retry */
	WORKER_SENT_BACK, /* it cannot share a connection: retry */
	WORKER_STALLED    /* it aborted a response left unread too long */
};

/* ready and written may also be called from within worker_pool_submit(). */
struct upstream_events {
	/* A worker listens: write the request to upstream_out(). */
	void (*ready)(void *owner);
	/* A part of the response has come. */
	void (*output)(void *owner, struct slice);
	/* The worker has taken all that was written. */
	void (*written)(void *owner);
	/* It has answered, or will not.  The request is detached. */
	void (*ended)(void *owner);
	void (*failed)(void *owner, enum worker_failure);
};

struct upstream_request {
	const struct upstream_events *events;
	void *owner;
	/*
	 * A connection that was used before will not do: the worker may just be
	 * closing it, and the request cannot be retried.
	 */
	bool wants_new;
	bool may_share;  /* it is short, and its response probably too */
	bool is_duplex;  /* must not change while it is submitted */
	bool is_sent;    /* its request is written to the end */
	bool must_flush; /* its output is sent even if it is cancelled */
	struct channel *channel; /* NULL: waiting, or not submitted */
	struct mux *mux;         /* instead of a channel */
	unsigned int mux_id;
	bool is_waiting;
	int64_t until_ms; /* it waits so long */
	TAILQ_ENTRY(upstream_request) link;
};

#endif
