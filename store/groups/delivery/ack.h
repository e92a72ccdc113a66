/*
 * ack - a consumer's ack or nack of one message.
 */
#ifndef STORE_GROUPS_DELIVERY_ACK_H
#define STORE_GROUPS_DELIVERY_ACK_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/guid.h"

enum ack_action {
	ACK_DONE,  /* it never comes again */
	ACK_RETRY, /* it comes again, up to a number of times */
	ACK_LATER, /* it comes again when the task's after_ms have passed; from
		      a connected consumer, it was never sent to the client */
	ACK_PARK   /* it is kept aside */
};

#define ACK_MAX_REASON 2000 /* bytes */

struct ack {
	enum ack_action action;
	struct guid id;
	int64_t place;       /* if it was delivered to this consumer; else -1 */
	struct slice reason; /* in case it is parked */
	bool is_ambiguous;   /* it may mean another message; in no list */
};

/* Append one to a list, with as much of its reason as fits. */
void ack_add(struct buf *list, const struct ack *);

/*
 * Pop the first off a list, into which its reason points.  False: the list is
 * empty, or malformed.
 */
bool ack_next(struct slice *list, struct ack *);

#endif
