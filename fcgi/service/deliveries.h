/*
 * deliveries - the messages that a worker has sent to one consumer, and that it
 * has not answered for.
 *
 * Clients answer by an event's id, which is slow to search for, and need not be
 * unique in $all.  This finds the message's place.  It does not say what is in
 * flight: the group knows that.
 */
#ifndef FCGI_SERVICE_DELIVERIES_H
#define FCGI_SERVICE_DELIVERIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/guid.h"

struct delivery {
	struct guid id;
	int64_t place;
	int64_t sent_us; /* in clock_mono_us() */
};

/* A ring, oldest first. */
struct deliveries {
	struct delivery *ring;
	size_t size, first, n;
};

void deliveries_init(struct deliveries *, size_t size);
void deliveries_fini(struct deliveries *);

/* If the ring is full, the oldest is forgotten. */
void deliveries_add(struct deliveries *, const struct delivery *);

/* Forget the one at a place, if it is there. */
void deliveries_forget(struct deliveries *, int64_t place);

/* Remove the oldest with this id.  False: there is none. */
bool deliveries_take(struct deliveries *, struct guid id, struct delivery *);

#endif
