/*
 * index_wait - wait for an index that the agent is still filling, as it does
 * after a rule has been copied.
 */
#ifndef STORE_CTL_MIGRATE_INDEX_WAIT_H
#define STORE_CTL_MIGRATE_INDEX_WAIT_H

#include <stdint.h>

#include "store/base/err.h"

struct index_name;
struct store;

/*
 * Wait until the index has every event, and give the name the id of its rule.
 * ERR_BEHIND: it has not after so many milliseconds.  Else as run_read().
 */
enum err ctl_index_wait(struct store *, struct index_name *, int64_t ms);

#endif
