/*
 * meter - counting and timing the requests that are answered.
 */
#ifndef FCGI_SERVER_METER_H
#define FCGI_SERVER_METER_H

#include "store/process/stats/tally.h"

struct request;

/* As HTTP spells it; "other" for TALLY_OTHER. */
const char *meter_method_name(enum tally_method);
enum tally_method meter_method(const struct request *);

/*
 * Count a request before its reply is sent.  If it succeeded without waiting,
 * its time counts as that of a read if it is one.
 */
void meter_note(const struct request *, enum tally_class, bool is_read);

/* A request that was queued has got a thread. */
void meter_note_wait(const struct request *);

/* What a request keeps while it counts as a gRPC call. */
struct meter_call {
	bool is_open;
	enum tally_timed timed;
	enum tally_call end; /* set by whoever reports a failure */
	int status;          /* likewise: gRPC's code */
};

/* Count a gRPC call.  Both may be called again, and then do nothing. */
void meter_begin_call(struct request *, enum tally_timed);
void meter_end_call(struct request *);

/* Count and time one of the appends of a BatchAppend, or of a TCP client. */
void meter_note_append(const struct request *, int64_t since_us, enum err);

/* A reply may report a failed append without failing its request. */
struct meter_append {
	enum tally_protocol protocol;
	bool is_append; /* the request is one append or deletion */
	bool has_result;
	enum err result; /* the writer's */
};

/* Count and time a request that is one append, unless it was redirected. */
void meter_end_append(const struct request *);

#endif
