/*
 * condition_msg - the condition of a list of appends on its way to the master,
 * and what came of it.
 *
 * Private to forward_msg.  It is the last item of the list, and of its answer:
 *
 *   version 1 | FORWARD_CONDITION 1 | after 8 | the query's JSON
 *   outcome 1 | if an event matched: position 8 | number 8 | id 16 |
 *   stream, as a part | type, as a part
 */
#ifndef STORE_NODE_CONDITION_MSG_H
#define STORE_NODE_CONDITION_MSG_H

#include <stdbool.h>

#include "store/base/buf.h"
#include "store/base/slice.h"

struct condition;

void condition_msg_encode(struct buf *, const struct condition *);

/* The caller frees it.  NULL: the message is malformed. */
struct condition *condition_msg_decode(struct slice);

void condition_msg_encode_answer(struct buf *, const struct condition *);

/* As msg_take(). */
bool condition_msg_take_answer(struct slice *rest, struct condition *);

#endif
