/*
 * waiting - what a suspended request waits for, and why it runs again.
 *
 * A handler fills it in before the request is suspended: see suspension.h.
 */
#ifndef FCGI_SERVER_WAITING_WAITING_H
#define FCGI_SERVER_WAITING_WAITING_H

#include <stdbool.h>
#include <stdint.h>

#include "store/process/wakeup.h"

enum wait_kind {
	WAIT_POLL,   /* for events: see poll.h */
	WAIT_APPEND, /* for the disk: see fcgi/service/pending_write.h */
	WAIT_RETRY,  /* for the next master, in a place of the former kind */
	WAIT_LIVE,   /* for events to send: see http/routes/live_feed.h */
	WAIT_READ,   /* for a client to take what there is */
	WAIT_DUPLEX, /* for a client to say more, and for events */
	WAIT_KINDS
};

/* Why a request runs again. */
enum due {
	DUE_NOT,    /* it has not waited yet */
	DUE_MOVED,  /* the stream may look different */
	DUE_HEARD,  /* the client has said more: see duplex.h */
	DUE_CALLED, /* by suspension_wake() */
	DUE_LOST,   /* by suspension_abandon() */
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
	enum wait_kind kind;
	bool has_slot;     /* of this kind */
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
	bool is_followed; /* by another that its thread runs at once */
	/*
	 * When it gives up waiting for the store, as store_deadline().  All
	 * that become due while it recovers are patient together, not one after
	 * the other.
	 */
	int64_t patience;
};

#endif
