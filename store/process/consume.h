/*
 * consume - fetching a consumer's messages.
 *
 * A group's filter may reject a million events in a row, which nobody else
 * should wait for.  So they are scanned outside of the writer's transaction,
 * and the next TASK_FETCH says how far to skip.  That stays true, since neither
 * events nor a group's filter change.
 */
#ifndef STORE_PROCESS_CONSUME_H
#define STORE_PROCESS_CONSUME_H

#include <stdint.h>

#include "lib/err.h"

struct store;
struct task;

/*
 * Execute a TASK_FETCH, and return its outcome.  Where the group's filter
 * leaves much out, the search takes at most ms; then the task's has_more is set
 * if it is not known whether there is a message.
 */
enum err consume_fetch(struct store *, struct task *, int64_t ms);

#endif
