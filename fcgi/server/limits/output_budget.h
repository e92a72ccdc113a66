/*
 * output_budget - the memory for large responses that clients have yet to read.
 *
 * It is max_unsent_mb for all requests of a worker together.  A request
 * reserves memory before it prints a large piece, and waits in a queue if there
 * is too little.  Nobody loses a reservation unless the queue stalls: then
 * those whose clients have read nothing for stall_seconds are ended, one after
 * the other.
 *
 * Small pieces are not counted, so they never wait.  Any thread may call.
 */
#ifndef FCGI_SERVER_LIMITS_OUTPUT_BUDGET_H
#define FCGI_SERVER_LIMITS_OUTPUT_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

/* Bytes of the largest piece that is not counted. */
#define OUTPUT_SMALL ((size_t)256 << 10)

struct output_budget;
struct wakeup;

/* What one request has of the budget, or waits for.  All zero: nothing. */
struct output_reservation {
	size_t bytes;
	atomic_bool is_queued; /* the bytes are not its own yet */
	TAILQ_ENTRY(output_reservation) link;
};

/* The wakeup is borrowed, and woken when a queued reservation is granted. */
struct output_budget *output_budget_new(size_t bytes, struct wakeup *);

/* All reservations must have been released. */
void output_budget_free(struct output_budget **);

/*
 * Reserve at least this much.  False: it is queued.  A reservation that exceeds
 * the whole budget is granted when there is no other.
 */
bool output_budget_reserve(
    struct output_budget *, struct output_reservation *, size_t bytes);

/*
 * Set the reservation to what its request really holds, even beyond the budget,
 * and take it out of the queue.  0 releases it.
 */
void output_budget_set(
    struct output_budget *, struct output_reservation *, size_t bytes);

/*
 * Whether twice the budget is held.  Requests that cannot reserve, because they
 * learn the size of a piece too late, make no piece while this is so.
 */
bool output_budget_is_overdrawn(struct output_budget *);

/*
 * Whether a stalled request must release its memory now, by clock_mono_ms().
 * After a yes, the queue gets a moment to move before the next one.
 */
bool output_budget_reclaims(struct output_budget *, int64_t now);

/* For tests: the bytes that are held or reserved. */
size_t output_budget_used(struct output_budget *);

#endif
