/*
 * early_end - a gRPC call that is refused before its client has sent a message.
 *
 * .NET's clients open a call, write, and only then read.  If the call has ended
 * by then, the write fails with "Cancelled" or with a status that lacks its
 * trailers.  So the refusal is held until the first message has come, but not
 * for long: some clients wait for the response's headers before they write.
 */
#ifndef GATEWAY_HTTP2_EARLY_END_H
#define GATEWAY_HTTP2_EARLY_END_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

struct call;

/* All zero: nothing of the request's body has come. */
struct early_end {
	uint64_t received; /* bytes of the body */
	uint32_t length;   /* of its first message, once that is known */
	bool is_held;      /* the client is sent nothing for now */
};

/* For each piece of the body, also after the call has been answered. */
void early_end_on_body(struct call *, struct slice);

/* The call has just been answered: hold that response if it is too early. */
void early_end_hold(struct call *);

/* Send a response that is being held. */
void early_end_release(struct call *);

#endif
