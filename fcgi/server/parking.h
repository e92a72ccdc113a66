/*
 * parking - the requests that wait without a thread.
 *
 * Who serves a request that must wait leaves it here and goes on to the next.
 * When what it waits for has come it is due, and a thread of its kind runs it.
 * To add a kind of waiting:
 *
 * 1.  Name it in enum parking_kind, and give it a line in the table of
 *    worker/worker.c: how many may wait at a time, who runs them, and how.
 * 2.  When a request is to wait for the first time, take a place; if there is
 *    none, answer it.  It has the place until it is answered.
 * 3.  Say in request->wait what makes it due, take the step to REQUEST_WAITING
 *    and return.  Its connection is watched anyway: one whose client has gone
 *    is dropped.  Or, when another thread will know: see parking_swap().
 * 4. run() answers it, or has it wait again, as in 3, if parking_may_wait().
 *    When the worker stops all are due at once, but for those that wait for a
 *    call, which must come.
 */
#ifndef FCGI_SERVER_PARKING_H
#define FCGI_SERVER_PARKING_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/err.h"
#include "store/node/tally.h"
#include "store/node/wakeup.h"

struct parking;
struct request;
struct server;

enum parking_kind {
	PARKING_POLL,   /* for events: see poll.h */
	PARKING_APPEND, /* for the disk: see pending.h */
	PARKING_LIVE,   /* for events to send on: see fcgi/http/live_feed.h */
	PARKING_READ,   /* for a client to take what there is */
	PARKING_DUPLEX, /* for a client to say more, and for events */
	PARKING_KINDS
};

/* Why a request runs again. */
enum due {
	DUE_NOT,    /* it has not waited yet */
	DUE_MOVED,  /* the stream may look different */
	DUE_HEARD,  /* the client has said more: see duplex.h */
	DUE_CALLED, /* by parking_call() */
	DUE_TIME,   /* it is over */
	DUE_TURN,   /* it gave way to others */
	DUE_ROOM,   /* it may send more: see streaming.h */
	DUE_STALL,  /* it must give up its backlog, and does not run */
	DUE_SILENT, /* the web server says nothing more, but may read */
	DUE_STOP,   /* the worker stops */
	DUE_GONE    /* nobody would read the answer; such a one does not run */
};

/* A stream, and what decides who may read it. */
#define WAIT_MARKS 3

/* What a request waits for, and what came of it. */
struct waiting {
	enum parking_kind kind;
	bool has_place;    /* of this kind */
	bool is_signed_in; /* when it took the place */
	bool gives_way;    /* it only waits until others have had their turn */
	bool hears;        /* it is also due when its client says more */
	unsigned int nmarks; /* it is due when one of these has moved: */
	struct wakeup_mark marks[WAIT_MARKS]; /* taken before the last look */
	int64_t rests_until;                  /* but not before that */
	int64_t deadline;                     /* both in clock_mono_ms() */
	bool has_urgent_mark; /* the first mark ends the rest too */
	/*
	 * The writer has appends of a duplex call, and tells of their results
	 * on results_fd.  The call runs again whatever has changed meanwhile,
	 * since it owes their answers.
	 */
	bool owes_answers;
	int results_fd;

	enum due due;
	/*
	 * When it gives up waiting for the store, as store_deadline().  All
	 * that become due while it recovers are patient together, not one after
	 * the other.
	 */
	int64_t patience;
};

/*
 * Serve a request that is due, from request_begin() or request_resume() on,
 * until it has ended or waits again.
 */
typedef void parking_run_f(struct request *);

struct parking_rules {
	parking_run_f *run;
	unsigned int threads; /* at least 1; one alone does all in a row */
	unsigned int places;
	/*
	 * Further places, for signed-in callers while anonymous ones hold some
	 * of the above.  Neither kind of caller gets more than places.
	 */
	unsigned int reserve;
	unsigned int spares;    /* answered ones to keep for parking_swap() */
	enum tally_gauge gauge; /* of taken places; TALLY_GAUGES: none */
};

/*
 * Start the threads; there is a rule for each kind.
 * ERR_IO: one could not be started, the log says why.
 */
enum err parking_new(
    struct parking **, struct server *, const struct parking_rules *);

/*
 * When server->stopping is set and nobody comes any more: have all that wait
 * answered.  Accepts NULL inside.
 */
void parking_free(struct parking **);

/* Whether there is a free place.  That may have changed when this returns. */
bool parking_has_place(struct parking *, enum parking_kind);

/*
 * For a request that runs again: whether its thread is the last of its kind
 * that could run another, and so had better not wait.
 */
bool parking_is_crowded(const struct request *);

/*
 * Take a place for a request that has none.  False: none is free.
 * request_end() and request_free() leave the place, if there is one.
 */
bool parking_take_place(struct request *, enum parking_kind);
void parking_leave_place(struct request *);

/*
 * Whether the request may wait.  False: it is to be answered now, with what
 * there is.
 */
bool parking_may_wait(const struct request *);

/* Take over a request that is REQUEST_WAITING, and has a place. */
void parking_park(struct request *);

/*
 * For a request that waits for another thread's call, and for nothing else, not
 * even its client: take a place for it.  Returns an empty request to go on
 * with, or NULL: there is no place.  The caller takes the step to
 * REQUEST_PARKED before the other thread can know of the request.  If that
 * thread refuses it, give the empty one back.
 */
struct request *parking_swap(struct request *, enum parking_kind);
void parking_swap_back(struct request *, struct request *empty);

/* Say that such a request is due.  To be called once. */
void parking_call(struct request *);

#endif
