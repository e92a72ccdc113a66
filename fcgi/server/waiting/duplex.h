/*
 * duplex - a call in which both sides send whenever they like.
 *
 * The handler takes the messages that have arrived (see protocol.h), sends its
 * own (see streaming.h), and waits.  It runs again when the client sends more,
 * or when something else is due.  An idle call holds no thread, and a client
 * that does not read is not read from either.
 *
 * Only rill-gateway can carry such a call.  Web servers pass a request on only
 * when its body has ended.
 */
#ifndef FCGI_SERVER_WAITING_DUPLEX_H
#define FCGI_SERVER_WAITING_DUPLEX_H

#include <stdbool.h>
#include <stdint.h>

#include "fcgi/server/fastcgi/records.h"
#include "fcgi/server/limits/input_budget.h"
#include "lib/buf.h"

struct request;

/*
 * Frees the handler's state.  It is called once when the call ends, for
 * whatever reason.  It may still receive what the client sent before it left,
 * and may wait for the store, but the request's headers are gone.
 */
typedef void duplex_end_f(struct request *);

/* All zero: the request is no such call. */
struct duplex {
	bool is_open;
	bool reports_stop; /* handlers set it: see duplex_must_report_stop() */
	void *state;       /* the handler's own, from one run to the next */
	duplex_end_f *end;
	struct records_body body;
	struct buf input;       /* what has arrived */
	size_t consumed;        /* bytes of it that the protocol has consumed */
	size_t skipping;        /* bytes that are dropped when they arrive */
	int64_t received_ms;    /* when the last ones did, in clock_mono_ms() */
	struct input_cost cost; /* for the input */
};

/*
 * Start the reply; the request's body must be unread.  On success the call owns
 * the state.  Fails with ERR_UNSUPPORTED, or as streaming_take_slot().
 */
bool duplex_begin(struct request *, void *state, duplex_end_f *);

/*
 * Drop the consumed input, and add some of what has arrived since.  Does not
 * wait.  False: the budget has no space for more, which is never so while the
 * input is shorter than DUPLEX_HEAD_BYTES.
 */
#define DUPLEX_HEAD_BYTES 4096
bool duplex_fill(struct request *);

/* Consume n bytes, whether or not they have arrived. */
void duplex_skip(struct request *, size_t n);

/* As streaming_wait(), but a message from the client ends the wait too. */
bool duplex_wait(struct request *, int64_t deadline);

/*
 * Whether the call reports_stop, and the gateway, the worker or the agent is
 * stopping in good order.  Its handler then runs without waiting for the store.
 */
bool duplex_must_report_stop(const struct request *);

/* For request.c: end the call, if there is one. */
void duplex_fini(struct request *);

#endif
