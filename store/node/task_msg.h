/*
 * task_msg - what is asked of a consumer group, on its way to the master.
 *
 * What goes to the master is forward_msg's.  A request:
 *
 *   version 1 | FORWARD_TASK 1 | kind 1 | answer 1 | messages 4 | after 8 |
 *   parked 8 | stream | name | who | settings | ids
 *
 * where each of the last five is a part, see msg.h.  A change has 1 for the
 * answer if it removes_acl.  A replay or a TASK_DISCARD has the number that it
 * stops at for after.  A TASK_TAKE has the places that are passed over: how
 * many for after, and for parked where they end; and 1 for the answer if it
 * wants_more.  An answer that is TASK_LEAVE has due for parked.  What came of
 * it:
 *
 *   version 1 | FORWARD_TASK 1 | outcome 1 | goes on 1 | next 8 | parked 8 |
 *   acked 8 | for each message: see task_msg.c
 *
 * A question for the status of groups, and the answer:
 *
 *   version 1 | FORWARD_STATUS 1 | stream | name | who
 *   version 1 | FORWARD_STATUS 1 | outcome 1 | for each: see task_msg.c
 */
#ifndef STORE_NODE_TASK_MSG_H
#define STORE_NODE_TASK_MSG_H

#include "store/base/buf.h"
#include "store/base/err.h"
#include "store/base/slice.h"
#include "store/subscriptions/status.h"
#include "store/subscriptions/task.h"

void task_msg_encode(struct buf *, const struct task *);

/*
 * The task, all zero before, borrows from the message and from *who, which is
 * to be freed in any case, as is its page.  ERR_CORRUPT.
 */
enum err task_msg_decode(struct task *, struct identity **who, struct slice);

/* e is what the writer returned. */
void task_msg_encode_answer(struct buf *, const struct task *, enum err e);

/*
 * Fill in what came of it; messages go into the task's page.  ERR_CORRUPT.
 */
enum err task_msg_decode_answer(struct slice, struct task *);

void task_msg_encode_query(struct buf *, const struct status_query *);
enum err task_msg_decode_query(
    struct status_query *, struct identity **who, struct slice);

/* For the query by which it is answered, whose arg is the answer's buf. */
void task_msg_begin_status(void *buf);
enum err task_msg_add_status(void *buf, const struct status *);

/* The answer to one that failed. */
void task_msg_refuse_status(struct buf *, enum err e);

/*
 * Call the query's function for each status; returns what came of the query.
 * ERR_UNAVAILABLE: the master did not understand it.
 */
enum err task_msg_read_status(struct slice, const struct status_query *);

#endif
