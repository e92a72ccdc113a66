/*
 * pending_write - a request's write, from parsing to the reply.
 *
 * A handler fills in the change, hands it over with pending_defer() and
 * returns.  If the store's writer is idle, the same thread executes the change
 * and answers it.  Otherwise the request is suspended and the thread moves on.
 * A single thread then answers all finished writes in a row, which saves waking
 * one for each.
 *
 * A cluster's master suspends every write, since only the writer's thread may
 * wait for the other nodes.  If the node loses its role meanwhile, other
 * threads send the write to the next master.  On a replica a write keeps its
 * thread.
 */
#ifndef FCGI_SERVICE_PENDING_WRITE_H
#define FCGI_SERVICE_PENDING_WRITE_H

#include <sys/queue.h>

#include "fcgi/service/append/new_events.h"
#include "lib/buf.h"
#include "store/groups/change.h"
#include "store/process/writer/submit.h"

struct pending_writes;
struct request;
struct server;

/* Builds the reply from the change's result; it may write again. */
typedef void pending_reply_f(struct request *, enum err result);

/* The parts of a multi-stream append.  All of them are owned. */
struct append_list {
	struct append *appends; /* linked, in the order of the request */
	struct task *tasks;     /* linked; messages to acknowledge or reject */
	struct condition *condition; /* NULL: there is none */
	struct buf names;            /* of their streams and groups */
};

struct pending {
	struct change change;
	pending_reply_f *reply;
	bool replies_slowly; /* so it must not hold up other writes' replies */
	enum err result;

	/* While it is suspended. */
	struct request *request; /* NULL: it is due */
	LIST_ENTRY(pending) link;
	struct submit_start start;

	/* Storage for the parts of the change. */
	struct append append;
	struct task task;
	struct guid *ids; /* the task's; owned */
	struct append_list list;
	struct new_events events;
};

/* Start a write: returns request->pending, without events. */
struct pending *pending_begin(struct request *);

/* Have the change executed when the handler has returned, then answered. */
void pending_defer(struct request *, pending_reply_f *);

/* The same for one append or one task, which is copied. */
void pending_defer_append(
    struct request *, const struct append *, pending_reply_f *);
void pending_defer_task(
    struct request *, const struct task *, pending_reply_f *);

/* Free the parts of a change that will not be deferred after all. */
void pending_forget(struct request *);

/* Whether a write may be suspended: not on a replica, nor without a slot. */
bool pending_may_suspend(struct server *);

/*
 * Execute the deferred change.  If the request is suspended for it, returns an
 * empty request for the thread to continue with.  NULL: it has been answered,
 * or has failed as auth_holds().
 */
struct request *pending_execute(struct request *);

/* Reply to a suspended request that is due.  WAIT_RETRY may take long. */
void pending_reply(struct request *);

/* The list of a worker's suspended writes. */
struct pending_writes *pending_writes_new(void);
void pending_writes_free(struct pending_writes **);

/*
 * The store's give_up(): the writer hangs, so have all on the list answered
 * with ERR_UNAVAILABLE.
 */
void pending_writes_give_up(void *writes);

#endif
