/*
 * worker_pool - who answers, and the connections to them.
 *
 * A connection carries one request at a time and is used again.  Short calls
 * share one instead, if the worker offers that: see mux.h.  A request goes to
 * the worker that has the fewest.  While none can be reached, as when they are
 * being replaced, requests wait for a moment.
 */
#ifndef GATEWAY_UPSTREAM_WORKER_POOL_H
#define GATEWAY_UPSTREAM_WORKER_POOL_H

#include <stdbool.h>
#include <sys/queue.h>
#include <uv.h>

#include "gateway/output_buffer.h"
#include "gateway/upstream/request.h"

/*
 * Bytes that a worker reads at once, by libfcgi.  Who asks keeps a request that
 * is not longer until something has come of it.
 */
#define WORKER_READS_AT_ONCE 8192

struct worker;

struct worker_pool {
	struct output_queue *outputs;
	struct worker *all;
	size_t n;
	size_t first; /* that is looked at: so all have their turn */
	TAILQ_HEAD(upstream_queue, upstream_request) waiting;
	uv_timer_t retry;
	bool lacks_files; /* that is why the last attempt to connect failed */
	bool
	    speaks_http; /* an answer has no records, and ends its connection */
};

/* The paths of their sockets are borrowed. */
void worker_pool_init(
    struct worker_pool *, struct output_queue *, char *const *paths, size_t n);

/* The connections that are in use by calls of two ways, or by the others. */
size_t worker_pool_count_busy(const struct worker_pool *, bool is_duplex);

/* Close connections that were not used for some seconds; now by uv_now(). */
void worker_pool_check(struct worker_pool *, int64_t now);

/*
 * When the loop has ended, since nobody asks any more: close the connections
 * that are left.  They do not keep it going.
 */
void worker_pool_close(struct worker_pool *);

/* When it has ended again. */
void worker_pool_fini(struct worker_pool *);

/* Have a worker answer: ready is called when one can be told the request. */
void worker_pool_submit(struct worker_pool *, struct upstream_request *);

/*
 * Want no answer any more.  The worker learns it by the end of the connection,
 * behind what an asker that talks has said.
 * Does nothing for who asks nobody.
 */
void worker_pool_cancel(struct worker_pool *, struct upstream_request *);

/* Add to it what the worker is to be told, before the loop waits again. */
struct buf *upstream_out(struct upstream_request *);

/*
 * Read no more of the answer until it is wanted again.  Only an asker that has
 * a channel can.
 */
void upstream_pause(struct upstream_request *);
void upstream_resume(struct upstream_request *);

#endif
