/*
 * pending - what a request asks to have written, until it is answered.
 *
 * A handler fills in the change, leaves it with pending_leave() and returns;
 * whoever has the request then carries it out.  While the store's writer is at
 * work, the request is parked, and the thread goes on to the next.  One thread
 * answers those that the writer is through with, one after the other, so that
 * no thread has to be woken for each.  A change that finds nothing under way is
 * carried out and answered by the thread that has read it.
 */
#ifndef FCGI_SERVICE_PENDING_H
#define FCGI_SERVICE_PENDING_H

#include <stdbool.h>

#include "fcgi/http/append_list.h"
#include "fcgi/http/body.h"
#include "store/base/err.h"
#include "store/subscriptions/change.h"

struct request;
struct server;

/* Makes the reply; it may write again. */
typedef void pending_answer_f(struct request *, enum err result);

struct pending {
	struct change change;
	pending_answer_f *answer;
	bool answers_slowly; /* so others must not wait for it */
	enum err result;

	/* What the change is made of, for handlers to use. */
	struct append append;
	int64_t expected; /* of a deletion, as its client said it */
	struct task task;
	struct guid *ids; /* that the task answers for */
	struct append_list list;
	struct body body;
};

/*
 * Have r->pending.change carried out when the handler has returned, and then
 * answered.
 */
void pending_leave(struct request *, pending_answer_f *answer);

/* The same for one append or one task, which is copied. */
void pending_leave_append(
    struct request *, const struct append *, pending_answer_f *answer);
void pending_leave_task(
    struct request *, const struct task *, pending_answer_f *answer);

/* Free what the change is made of: for a handler of which nothing comes. */
void pending_forget(struct request *);

/*
 * Whether a change may be parked: not in a cluster, where it may wait for other
 * nodes, nor when there are too many.
 */
bool pending_may_park(struct server *);

/*
 * Carry out what was left.  Returns another request to go on with, if this one
 * waits; NULL: its reply is complete.
 */
struct request *pending_carry_out(struct request *);

/* A parking_run_f: answer a request that the writer is through with. */
void pending_answer(struct request *);

#endif
