/*
 * meter - counting and timing the requests that are answered.
 */
#ifndef FCGI_SERVER_METER_H
#define FCGI_SERVER_METER_H

#include "store/process/stats/tally.h"

struct request;

/* As HTTP spells it; "other" for TALLY_OTHER. */
const char *meter_method_name(enum tally_method);

/*
 * Count a request before its reply is sent.  If it succeeded without waiting,
 * its time counts as that of a read or an append; TALLY_TIMED: as neither.
 */
void meter_note(const struct request *, enum tally_class, enum tally_timed);

/* A request that was queued has got a thread. */
void meter_note_wait(const struct request *);

/* What a request keeps while it counts as a gRPC call. */
struct meter_call {
	bool is_open;
	enum tally_timed timed;
	enum tally_call end; /* set by whoever reports a failure */
};

/* Count a gRPC call.  Both may be called again, and then do nothing. */
void meter_begin_call(struct request *, enum tally_timed);
void meter_end_call(struct request *);

/* Time one of the appends that a call carries, if it is a gRPC call. */
void meter_note_append(const struct request *, int64_t since_us, bool failed);

#endif
