/*
 * queue - requests that wait for a thread, and how many may.
 *
 * While no thread is free to accept a request, a thread that does nothing else,
 * the acceptor, accepts it and puts it into the queue.  The next thread that
 * has time takes the one that came first.  When the queue is full the acceptor
 * refuses.  So in a crowd clients are told at once, and the listening socket's
 * own queue does not fill, beyond which web servers speak of errors.
 */
#ifndef FCGI_SERVER_LIMITS_QUEUE_H
#define FCGI_SERVER_LIMITS_QUEUE_H

#include <stdbool.h>
#include <stdint.h>

struct queue;
struct request;

enum queue_place {
	QUEUE_SERVE, /* by the caller, at once */
	QUEUE_WAIT,  /* queued, without memory; not the caller's any more */
	QUEUE_FULL   /* to be refused */
};

/* max: requests that may wait. */
struct queue *queue_new(unsigned int max);

/*
 * To be called when all threads have ended and nobody is queued.  Accepts NULL
 * inside.
 */
void queue_free(struct queue **);

/*
 * For a thread that has served all it had; own is its request, which is empty.
 * Returns the request that came first, with own's memory, and keeps own.  NULL:
 * none waits, own stays the caller's, and the thread counts as free to accept
 * one until queue_leave().
 */
struct request *queue_next(struct queue *, struct request *own);

/* The thread has accepted a request, or accepts none any more. */
void queue_leave(struct queue *);

/*
 * Take the request that came first, if that was before since_us, in
 * clock_mono_us().  NULL: there is none.
 */
struct request *queue_late(struct queue *, int64_t since_us);

/*
 * Whether threads are free to accept, and whether requests are queued.  Both
 * may have changed when this returns.
 */
bool queue_has_free(struct queue *);
bool queue_has_waiting(struct queue *);

/* For the acceptor, which has accepted a request. */
enum queue_place queue_enter(struct queue *, struct request *);

/* An empty request to go on with after QUEUE_WAIT.  NULL: make one. */
struct request *queue_spare(struct queue *);

#endif
