/*
 * duplex - a gRPC call in which both sides talk as they like.
 *
 * Its handler begins it, hears what the client has said so far, sends what
 * there is to say (see streaming.h), and has the request wait; it runs again
 *when the client says more, or when something else is due that it waits for. So
 * nobody holds a thread while nothing is said, and who does not read what he
 * is told is not heard either.
 *
 *	if (!r->dialogue.is_open && !dialogue_begin(r, state, end))
 *		return;
 *	while (dialogue_hear(r, most, &message) == DIALOGUE_MESSAGE)
 *		...
 *	if (...)
 *		dialogue_wait(r, deadline);
 *
 * rill-gateway alone can carry it: others tell a worker of a request when it
 * has ended.
 */
#ifndef FCGI_SERVER_DUPLEX_H
#define FCGI_SERVER_DUPLEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fcgi/server/records.h"
#include "store/base/buf.h"

struct request;

/*
 * Called once when the call ends, whoever ends it, and also when its client has
 * gone; frees the state.  It may still hear what the client said before it
 * went, and may wait for the store.  Of the request it uses only the dialogue
 * and the server: its headers are those of no request any more.
 */
typedef void dialogue_end_f(struct request *);

/* All zero: there is none. */
struct dialogue {
	bool is_open;
	void *state; /* the handler's own, from one run to the next */
	dialogue_end_f *end;

	struct records_body body;
	struct buf heard; /* messages that came, from at on */
	size_t at;
};

/*
 * Begin the answer, and from then on hear the client.  False: the reply says
 * why not, and the state is the caller's; else it is the dialogue's.  The
 * request has not been read before.
 */
bool dialogue_begin(struct request *, void *state, dialogue_end_f *);

enum dialogue_heard {
	DIALOGUE_MESSAGE,
	DIALOGUE_SILENCE, /* nothing more has come so far */
	DIALOGUE_OVER,    /* the client has said all, or has gone */
	DIALOGUE_REFUSED  /* the reply says why */
};

/*
 * Take the next message that has come, without waiting.  It stands there until
 * the next call.  One of more than most bytes is refused.
 */
enum dialogue_heard dialogue_hear(
    struct request *, size_t most, struct slice *message);

/*
 * Have the request wait until the client says something, until what
 * request->wait has marks of has moved (see poll_look()), or until a time of
 * clock_mono_ms(); INT64_MAX: none.  False: it must end now, since the worker
 * stops.
 */
bool dialogue_wait(struct request *, int64_t deadline);

/* For request.c: end it, if there is one. */
void dialogue_fini(struct request *);

#endif
