/*
 * mux - a multiplexed connection to a worker: see protocol/mux.h.
 *
 * All short calls that are ready go to the worker in one write, and their
 * answers come back in one read.  Its askers get the events of request.h,
 * but cannot pause their answers.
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

/* When nobody asks any more.  Accepts NULL. */
void mux_close(struct mux *);

/* Whether it can take another call now.  Accepts NULL. */
bool mux_has_space(const struct mux *);

/* How many askers wait for their answers.  Accepts NULL. */
size_t mux_count_requests(const struct mux *);

/* The asker must write all of its request when it is told ready. */
void mux_submit(struct mux *, struct upstream_request *);

/* As upstream_out(). */
struct buf *mux_out(struct mux *);

/* The worker is not told, since the answer is short and soon there. */
void mux_cancel(struct upstream_request *);

#endif
