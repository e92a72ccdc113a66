/*
 * task_msg - what is asked of a consumer group, on its way to the master.
 *
 *   version 1 | FORWARD_TASK 1 | numbers | stream | name | who | ids | reason |
 *   the consumer's profile | its acks | settings, if it has them
 *
 *   version 1 | FORWARD_TASK 1 | outcome 1 | numbers | messages
 *
 * msg.h has the elements, and task_msg.c lists the numbers.
 */
#ifndef STORE_PROCESS_IPC_TASK_MSG_H
#define STORE_PROCESS_IPC_TASK_MSG_H

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"
#include "store/groups/task.h"

void task_msg_encode(struct buf *, const struct task *);

/*
 * The task, all zero before, borrows from the message and from *who, which is
 * to be freed in any case, as is its page.  ERR_CORRUPT.
 */
enum err task_msg_decode(struct task *, struct identity **who, struct slice);

/* e is what the writer returned. */
void task_msg_encode_reply(struct buf *, const struct task *, enum err e);

/* Fill in the outcome; messages go into the task's page.  ERR_CORRUPT. */
enum err task_msg_decode_reply(struct slice, struct task *);

#endif
