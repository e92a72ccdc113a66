/*
 * worker_pool - the workers, and the connections to them.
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
 * Bytes that a worker reads at once, by libfcgi.  The owner keeps a request up
 * to that size until its response begins.
 */
#define WORKER_READS_AT_ONCE 8192

struct worker;

struct worker_pool {
	struct output_queue *outputs;
	struct worker *all;
	size_t n;
	size_t first; /* to be tried, so that all have their turn */
	TAILQ_HEAD(upstream_queue, upstream_request) waiting;
	uv_timer_t retry;
	bool lacks_files; /* that is why the last attempt to connect failed */
	bool speaks_http; /* no records; a response ends its connection */
};

/* The paths of their sockets are borrowed. */
void worker_pool_init(
    struct worker_pool *, struct output_queue *, char *const *paths, size_t n);

/* The connections that are in use by duplex calls, or by the others. */
size_t worker_pool_count_busy(const struct worker_pool *, bool is_duplex);

/* Close connections that were not used for some seconds; now by uv_now(). */
void worker_pool_check(struct worker_pool *, int64_t now);

/*
 * When the loop has ended, since no request is left: close the connections that
 * are left.  They do not keep it alive.
 */
void worker_pool_close(struct worker_pool *);

/* When it has ended again. */
void worker_pool_fini(struct worker_pool *);

/* Submit a request: ready is called when it can be sent to a worker. */
void worker_pool_submit(struct worker_pool *, struct upstream_request *);

/*
 * The worker sees the connection end, with must_flush after all output.  Does
 * nothing if the request is not submitted.
 */
void worker_pool_cancel(struct worker_pool *, struct upstream_request *);

/* The buffer that is sent to the worker before the loop waits again. */
struct buf *upstream_out(struct upstream_request *);

/* Stop reading the response, and resume.  The request must have a channel. */
void upstream_pause(struct upstream_request *);
void upstream_resume(struct upstream_request *);

#endif
