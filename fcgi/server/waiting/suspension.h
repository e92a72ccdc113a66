/*
 * suspension - the requests that wait without a thread.
 *
 * A thread leaves a request that must wait here, and serves the next.
 * When what it waits for has come it is due, and a thread of its kind runs it.
 * To add a kind of waiting:
 *
 * 1. Name it in enum wait_kind.  Give it a line in limits/open_files.c, for how
 *    many may wait at a time, and in worker/worker.c, for who runs them.
 * 2. When a request is to wait for the first time, take a slot; if there is
 *    none, answer it.  It has the slot until it is answered.
 * 3. Set in request->wait what makes it due, take the step to REQUEST_WAITING
 *    and return.  Its connection is watched anyway: one whose client has gone
 *    is dropped.  Or, when another thread will know: see suspension_swap().
 * 4. run() answers it, or has it wait again, as in 3, if suspension_may_wait().
 *    When the worker stops all are due at once, but for those that wait for a
 *    call, which must come.
 */
#ifndef FCGI_SERVER_WAITING_SUSPENSION_H
#define FCGI_SERVER_WAITING_SUSPENSION_H

#include <stdbool.h>

#include "fcgi/server/waiting/waiting.h"
#include "lib/err.h"
#include "store/process/stats/tally.h"

struct suspension;
struct request;
struct server;

/*
 * Serve a request that is due, from request_begin() or request_resume() on,
 * until it has ended or waits again.
 */
typedef void suspension_run_f(struct request *);

struct suspension_rules {
	suspension_run_f *run;
	unsigned int threads; /* at least 1; one alone does all in a row */
	unsigned int slots;
	/*
	 * Further slots, for signed-in callers while anonymous ones hold some
	 * of the above.  Neither kind of caller gets more than slots.
	 */
	unsigned int reserve;
	unsigned int spares; /* answered ones to keep for suspension_swap() */
	enum tally_gauge gauge; /* of taken slots; TALLY_GAUGES: none */
};

/*
 * Start the threads; there is a rule for each kind.
 * ERR_IO: one could not be started, the log says why.
 */
enum err suspension_new(
    struct suspension **, struct server *, const struct suspension_rules *);

/*
 * When server->stopping is set and nobody comes any more: have all that wait
 * answered.  Accepts NULL inside.
 */
void suspension_free(struct suspension **);

/* Whether there is a free slot.  That may have changed when this returns. */
bool suspension_has_slot(struct suspension *, enum wait_kind);

/*
 * For a request that runs again: whether its thread is the last of its kind
 * that could run another, and so had better not wait.
 */
bool suspension_is_crowded(const struct request *);

/*
 * Take a slot for a request that has none.  False: none is free.  request_end()
 * and request_free() free the slot, if there is one.
 */
bool suspension_take_slot(struct request *, enum wait_kind);
void suspension_free_slot(struct request *);

/*
 * Whether the request may wait.  False: it is to be answered now, with what
 * there is.
 */
bool suspension_may_wait(const struct request *);

/* Take over a request that is REQUEST_WAITING, and has a slot. */
void suspension_add(struct request *);

/*
 * For a request that waits for another thread's call, and for nothing else, not
 * even its client: take a slot for it.  Returns an empty request to continue
 * with, or NULL: there is no slot.  The caller takes the step to
 * REQUEST_SUSPENDED before the other thread can know of the request.
 */
struct request *suspension_swap(struct request *, enum wait_kind);

/*
 * Signal once that such requests are due, and the threads of which kind run
 * them.  That is their own kind or a later one.  They are linked by next.
 */
void suspension_wake(struct request *, enum wait_kind);

/*
 * Instead of that, when the process is about to end: the request is answered,
 * but never freed or used again, since the other thread may still touch it.
 */
void suspension_abandon(struct request *);

#endif
