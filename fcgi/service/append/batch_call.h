/*
 * batch_call - the state of a call of batch.h, for its two files.
 *
 * batch_receive.c turns messages into complete appends.  batch.c takes
 * those to the writer and answers them.
 */
#ifndef FCGI_SERVICE_APPEND_BATCH_CALL_H
#define FCGI_SERVICE_APPEND_BATCH_CALL_H

#include "fcgi/service/append/batch.h"

/* Limits of a call: complete appends that are not yet answered. */
#define BATCH_MAX_APPENDS 2048
#define BATCH_MAX_BYTES   ((size_t)32 << 20)

/* Appends in the order of their arrival. */
struct batch_list {
	struct batch_append *first, **last;
};

struct batch_call {
	struct request *request;
	const struct batch_codec *codec;
	TAILQ_HEAD(batch_appends, batch_append) all;
	int64_t due_ms; /* no deadline passes before that, in clock_mono_ms() */

	struct batch_list open; /* parts of these are still to come */
	size_t nopen;
	int64_t stalls_ms;            /* when to give up unfinished input */
	struct batch_append *current; /* that the last message was for */
	bool has_peeked;              /* at the message that is arriving */

	struct batch_list ready; /* complete, and not yet with the writer */
	size_t ncomplete, complete_bytes; /* those, and the submitted ones */
	int64_t masterless_ms; /* until then ready ones wait for a master */
	size_t submitted;      /* given to the writer and not yet taken back */
	_Atomic(struct batch_append *) done; /* by the writer, newest first */
	/*
	 * The store was away too long for a submitted append.  Those after it
	 * then fail too: the call may end before its client has learnt of that
	 * one, and they would have overtaken its retry.
	 */
	atomic_bool has_outage;
	int fd;
	uint64_t unsignalled; /* lists collected before fd signalled them */
};

void batch_list_remove(struct batch_list *, struct batch_append *);

/* Whether the call may receive another message. */
bool batch_has_space(const struct batch_call *);

/* Receive the messages that there is space for.  False: no more will come. */
bool batch_receive(struct batch_call *);

#endif
