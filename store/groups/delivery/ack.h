/*
 * ack - a consumer's answer for one message.
 */
#ifndef STORE_GROUPS_DELIVERY_ACK_H
#define STORE_GROUPS_DELIVERY_ACK_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/guid.h"

enum task_answer {
	TASK_DONE,  /* it never comes again */
	TASK_RETRY, /* it comes again, up to a number of times */
	TASK_LATER, /* it comes again when the task's after_ms have passed */
	TASK_PARK   /* it is kept aside */
};

#define VERDICT_MOST_REASON 2000 /* bytes */

struct verdict {
	enum task_answer what;
	struct guid id;
	int64_t place;       /* if it was delivered to this consumer; else -1 */
	struct slice reason; /* for TASK_PARK */
};

/* Append one to a list, with as much of its reason as fits. */
void verdict_add(struct buf *list, const struct verdict *);

/*
 * Take the first off a list, into which its reason points.  False: the list is
 * empty, or malformed.
 */
bool verdict_next(struct slice *list, struct verdict *);

#endif
