/*
 * consume - messages that a consumer is handed.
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
