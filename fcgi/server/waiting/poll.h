/*
 * poll - holding a request until there is something to answer.
 *
 * A handler looks; when it looked in vain and poll_wait() says so, it returns
 * without a reply, and is run again from its start when the stream may look
 * different, or when it must answer with what there is.
 */
#ifndef FCGI_SERVER_WAITING_POLL_H
#define FCGI_SERVER_WAITING_POLL_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

struct request;

/* How a request has waited; all zero until it does. */
struct polling {
	unsigned int waited; /* times that it waited */
	int64_t end_ms;      /* when poll_wait_or_look() gives up, or 0 */
	uint64_t once;       /* of hide_credentials() */
};

/* To be called before a look at a stream, which need not exist. */
void poll_look(struct request *, struct slice stream);

/* And at another beside it; WAIT_MARKS in all. */
void poll_look_also(struct request *, struct slice stream);

/*
 * Until when to rest, in clock_mono_ms(): who was woken so many times in vain,
 * by a stream that shares its group or by events before those it waits for.
 */
int64_t poll_rest(unsigned int in_vain);

/*
 * To be called after a look in vain: whether the request has to wait, for at
 * most so many seconds since it first did; 0: it does not wait.  False: it must
 * be answered now.  That is so as well when its time is up, no place is free,
 * or the worker stops.
 */
bool poll_wait(struct request *, int64_t seconds);
bool poll_wait_ms(struct request *, int64_t ms);

/*
 * The same where time alone may bring something: the request also runs again
 * after look_ms.
 */
bool poll_wait_or_look(struct request *, int64_t seconds, int64_t look_ms);

#endif
