/*
 * reservation - memory for large responses to TCP clients.
 *
 * A response is forwarded only when it has come whole, so that another worker
 * can be asked if one dies.  Large ones share --max-unread: a call reserves the
 * memory before it reads on, and waits in a queue if there is too little.  The
 * memory is free again when the client has read the response.
 */
#ifndef GATEWAY_TCP_RESERVATION_H
#define GATEWAY_TCP_RESERVATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "gateway/gateway.h"

/* Bytes of the largest answer that needs none.  No single read brings more. */
#define RESERVATION_SMALL ((size_t)2 * CONNECTION_READ_SIZE)

struct tcp_call;
struct tcp_session;

/* That of a call.  All zero: it has none. */
struct reservation {
	size_t bytes;
	bool is_queued; /* the bytes are not granted yet */
	TAILQ_ENTRY(tcp_call) link;
};

/*
 * Reserve for a response of this size, if that is possible at once.  A call
 * that has a reservation already may always enlarge it.
 */
bool reservation_try(struct tcp_call *, size_t bytes);

/* Wait for it instead: reservations_grant() will return the call. */
void reservation_await(struct tcp_call *, size_t bytes);

/* The response is in the session's output, which takes over the reservation. */
void reservation_hand_over(struct tcp_call *);

/* Give it back, or leave the queue. */
void reservation_cancel(struct tcp_call *);

/* Give back what the session's output has taken over. */
void reservations_release(struct tcp_session *);

/* The next call in the queue that gets its memory now.  NULL: none does. */
struct tcp_call *reservations_grant(struct reservations *);

/* Whether calls wait, and none has got memory for a moment; by uv_now(). */
bool reservations_are_stalled(const struct reservations *, int64_t now);

#endif
