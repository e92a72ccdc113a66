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
 * Have a TASK_FETCH carried out; returns what came of it.  Where the group's
 * filter leaves much out, it is looked for so long at most; then the task
 * goes_on if it is not known whether there is a message.
 */
enum err consume_fetch(struct store *, struct task *, int64_t ms);

#endif
