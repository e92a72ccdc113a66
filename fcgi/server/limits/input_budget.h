/*
 * input_budget - the memory that clients can make a worker hold.
 *
 * Bodies, inflated and decoded messages, and the events of appends until they
 * are answered all count against max_input_mb.  Memory is counted before it is
 * allocated.  A request that would exceed the budget fails, and no other does.
 *
 * The last part of the budget is kept for small requests and for callers who
 * are signed in, so that neither can be locked out by the rest.
 */
#ifndef FCGI_SERVER_LIMITS_INPUT_BUDGET_H
#define FCGI_SERVER_LIMITS_INPUT_BUDGET_H

#include <stdbool.h>
#include <stddef.h>

struct request;

#define INPUT_BUDGET_IS_FULL                                               \
	"The worker has reached its limit of memory for requests "         \
	"(max_input_mb in rill.json). Nothing was written; it is safe to " \
	"retry."

/* What one buffer or list counts for.  Only its request's thread changes it. */
struct input_cost {
	struct request *request; /* NULL: nothing is counted */
	size_t bytes;
};

/* A request's part of the budget. */
struct input_reservation {
	size_t bytes;                 /* the sum of its costs */
	struct input_cost body, page; /* for request->body and request->page */
	bool was_refused;  /* an increase, in this run of its handler */
	bool holds_thread; /* see input_budget_hold_thread() */
};

/*
 * Set a cost to so many bytes; 0 ends it.  False: the budget has no space for
 * the increase, and the cost is as it was.  Treat that as ERR_NO_MEMORY.
 */
bool input_budget_charge(struct input_cost *, size_t bytes);

/* Count what is decoded into the request's page from now on. */
void input_budget_meter_page(struct request *);

/*
 * Ask to keep the thread while the client is still sending, which at most half
 * of the threads may do.  Fails with ERR_OVER_LIMIT.
 */
bool input_budget_hold_thread(struct request *);

/* End those two, and the cost of the body.  It may be called again. */
void input_budget_release(struct request *);

/*
 * A parser cannot tell lack of memory from bad input.  If the request has
 * failed after a refused increase, make that failure ERR_OVER_LIMIT; if after
 * protobuf_read() got no memory, ERR_NO_MEMORY or ERR_TOO_LARGE.
 */
void input_budget_explain(struct request *);

#endif
