/*
 * acknowledge - what becomes of messages that a consumer acks or nacks.
 *
 * The first ack or nack counts, even if the message was delivered again since.
 * For a stream it counts as well if the machine has forgotten that the message
 * was delivered, as after a power failure.
 *
 * An event's id may stand for several messages at once.  An ack or nack that
 * names only such an id counts for none of them.
 */
#ifndef STORE_GROUPS_DELIVERY_ACKNOWLEDGE_H
#define STORE_GROUPS_DELIVERY_ACKNOWLEDGE_H

#include <stdbool.h>

#include "lib/err.h"

struct open_group;

/*
 * Whether acknowledgements count even if the next delivery is forgotten.  After
 * a rewind they do not, because they may be those of the earlier delivery.
 */
bool acknowledge_finds_lost(const struct open_group *);

/*
 * Execute a TASK_ACK, or the acks of the task's consumer.  Unknown ids have no
 * effect, nor have those of messages that the consumer may not read.
 */
enum err acknowledge_run(struct open_group *);

#endif
