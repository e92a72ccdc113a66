/*
 * mux - a multiplexed connection to a worker: see protocol/mux.h.
 *
 * All short calls that are ready go to the worker in one write, and their
 * responses come back in one read.  Its requests get the events of request.h,
 * but cannot pause their responses.
 */
#ifndef GATEWAY_UPSTREAM_MUX_H
#define GATEWAY_UPSTREAM_MUX_H

#include <stdbool.h>

#include "gateway/output_buffer.h"

struct upstream_request;
struct mux;

/*
 * Take over a new connection, and greet the worker.  *home points to the mux
 * for as long as it may take new calls, and is then set to NULL.
 */
void mux_open(struct mux **home, struct output_queue *, int fd);

/* When no request is left.  Accepts NULL. */
void mux_close(struct mux *);

/* Whether it can take another call now.  Accepts NULL. */
bool mux_has_space(const struct mux *);

/* How many requests wait for their responses.  Accepts NULL. */
size_t mux_count_requests(const struct mux *);

/* The whole request must be written in its ready callback. */
void mux_submit(struct mux *, struct upstream_request *);

/* As upstream_out(). */
struct buf *mux_out(struct mux *);

/* The worker is not notified: the response is short, and comes soon. */
void mux_cancel(struct upstream_request *);

#endif
