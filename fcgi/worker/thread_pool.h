/*
 * thread_pool - the threads that take requests from web servers and serve them.
 *
 * Each serves one request after the other; turns.h says how many work at a
 * time.  While none is free, one more thread, the acceptor, puts requests into
 * the queue or rejects them: see queue.h.  Threads that wait for the bucket
 * (store/process/bucket_turns.h) leave half of "threads" to other requests,
 * since more are started for them, which then stay.
 */
#ifndef FCGI_WORKER_THREAD_POOL_H
#define FCGI_WORKER_THREAD_POOL_H

#include <stdbool.h>

#include "lib/err.h"

struct thread_pool;
struct queue;
struct request;
struct server;

/* How long a request may wait for a thread, or for the store. */
#define THREAD_POOL_TIMEOUT_MS 3000

/*
 * Start as many as the settings want.  The signals that end them are blocked
 * in the caller from now on.  ERR_IO: not all could be started, the log says
 * why.
 */
enum err thread_pool_new(
    struct thread_pool **, struct server *, struct queue *);

/*
 * For a thread that waits for what its request has written, when the worker is
 * about to end: it cannot go back to the handler, since the store may still be
 * using what the request holds.  The client gets 503, unless it has been
 * answered in part, and the thread ends.
 */
void thread_pool_fail_and_exit(void);

/* For other threads that may have to call that: set their current request. */
void thread_pool_set_request(struct request *);

/*
 * To be called now and then: take turns from threads that keep them, and start
 * those that are lacking.  Returns whether requests wait; if so, call it again
 * soon.
 */
bool thread_pool_check(struct thread_pool *);

/*
 * To be called when server->stopping is set: serve all requests that have come,
 * wait for the threads and free them.  A web server that sends nothing more is
 * cut off.
 */
void thread_pool_free(struct thread_pool **);

#endif
