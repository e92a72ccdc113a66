/*
 * deliveries - the messages that a connected consumer was sent, and has not
 * answered.
 *
 * Clients ack by event id, which is slow to search for in the group; this finds
 * the place.  Only the group knows what is in flight, so a message that has
 * timed out stays here, and its late answer is not taken for another's.
 *
 * Events may share an id.  Answers to such twins cannot be told apart, so they
 * count only once all are there, and only if they are alike.  Twins that have
 * failed at that are sent alone from then on, one after the other.  So are
 * those of different pinned streams, where one's failure would reorder the
 * other's.
 */
#ifndef FCGI_SERVICE_DELIVERIES_H
#define FCGI_SERVICE_DELIVERIES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/guid.h"
#include "store/groups/delivery/ack.h"

struct delivery {
	struct guid id;
	int64_t place;
	uint64_t order_key;
	int64_t sent_us;     /* the last time, in clock_mono_us() */
	int64_t answered_us; /* likewise; 0: never */
	uint32_t unanswered; /* how often it was sent, less the answers */
	bool is_alone;       /* it must not have a twin here */
	bool has_twin;
	bool is_overtaken; /* a message sent after it has all its answers */
	bool is_mixed;     /* with twins: the answers counted for it differ */
	uint64_t answer;   /* with twins: a digest of the one counted for it */
};

/* What is known of the twins of a message that is to be sent. */
struct twins {
	int64_t first_us; /* when the first was sent */
	int64_t last_us;  /* when one was last sent or answered */
	bool is_stalled;  /* none has an answer, nor has a later message */
	bool must_wait;   /* it, or one of them, goes alone */
};

enum verdict {
	VERDICT_UNKNOWN, /* no message has the id */
	VERDICT_SINGLE,  /* the answer is for this message */
	VERDICT_PENDING, /* twins lack further answers */
	VERDICT_ALIKE,   /* the answer is for all twins */
	VERDICT_MIXED    /* the answers are for none of them */
};

/* A ring, oldest first. */
struct deliveries {
	struct delivery *ring;
	size_t size, first, n;
	uint16_t *counts; /* by a hash of the id, which saves most searches */
	int64_t alone_below; /* the place after all twins that have failed */
};

/* For a consumer with so many messages in flight, up to CONSUMER_MAX_BUFFER. */
void deliveries_init(struct deliveries *, size_t buffer);

/* It may also be all zero. */
void deliveries_fini(struct deliveries *);

/* False: no other message has this one's id. */
bool deliveries_find_twins(
    const struct deliveries *, const struct delivery *, struct twins *);

/* Stop waiting for the answers to the messages with this id. */
void deliveries_give_up(struct deliveries *, struct guid id);

/*
 * Record that a message is sent.  If it has twins, their answers are still
 * owed. If the ring is full, the oldest is forgotten.
 */
void deliveries_add(struct deliveries *, const struct delivery *);

/*
 * Record an answer, and copy the oldest message that it may be for, if any.
 * After VERDICT_ALIKE and VERDICT_MIXED, the caller pops all twins.
 */
enum verdict deliveries_answer(
    struct deliveries *, const struct ack *, struct delivery *);

/* Remove the oldest message with this id.  False: there is none. */
bool deliveries_pop(struct deliveries *, struct guid id, int64_t *place);

#endif
