/*
 * call_timer - the one timer of a call: for its client's deadline until it is
 * answered, and then for early_end.h.
 */
#ifndef GATEWAY_HTTP2_CALL_TIMER_H
#define GATEWAY_HTTP2_CALL_TIMER_H

#include <stdint.h>

struct call;

/* Call the function once after ms, instead of what the timer was set to do. */
void call_timer_start(struct call *, uint64_t ms, void (*)(struct call *));

/* Free the timer, if there is one. */
void call_timer_stop(struct call *);

#endif
