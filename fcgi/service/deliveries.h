/*
 * deliveries - the messages that a connected consumer was sent, and has not
 * answered.
 *
 * Clients ack by event id, which is slow to search for in the group; this finds
 * the place.  Only the group knows what is in flight, so a message that has
 * timed out stays here, and its late answer is not taken for another's.
 *
 * Events may share an id.  So that an answer means one message, the caller
 * sends none while deliveries_find_rival() finds another.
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
	int64_t sent_us;     /* the last time, in clock_mono_us() */
	uint32_t unanswered; /* how often it was sent, less the answers */
};

/* A ring, oldest first, with one message for each id. */
struct deliveries {
	struct delivery *ring;
	size_t size, first, n;
	uint16_t *counts; /* by a hash of the id, which saves most searches */
};

/* For a consumer with so many messages in flight, up to CONSUMER_MAX_BUFFER. */
void deliveries_init(struct deliveries *, size_t buffer);

/* It may also be all zero. */
void deliveries_fini(struct deliveries *);

/*
 * The message with this one's id and another place, until the next change.
 * NULL: there is none.
 */
const struct delivery *deliveries_find_rival(
    const struct deliveries *, const struct delivery *);

/*
 * Record that a message is sent.  Its rival is forgotten, and so is the oldest
 * if the ring is full.
 */
void deliveries_add(struct deliveries *, const struct delivery *);

/* Record an answer, and copy its message.  False: none has this id. */
bool deliveries_answer(struct deliveries *, struct guid id, struct delivery *);

#endif
