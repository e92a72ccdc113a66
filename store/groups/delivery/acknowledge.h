/*
 * acknowledge - what becomes of messages that a consumer answers for.
 *
 * An answer counts until another one has: also when the message was handed out
 * again since.  For a stream it counts as well if the machine has forgotten
 * that the message was handed out, as after a power failure.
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
 * Carry out a TASK_ACK, or the answers of the task's consumer.  Unknown ids
 * have no effect, nor have those of messages that the consumer may not read.
 */
enum err acknowledge_run(struct open_group *);

#endif
