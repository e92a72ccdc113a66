/*
 * index_wait - wait for an index that the agent is still filling, as it does
 * after a rule has been copied.
 */
#ifndef MIGRATE_NUMBERING_INDEX_WAIT_H
#define MIGRATE_NUMBERING_INDEX_WAIT_H

#include <stdint.h>

#include "lib/err.h"

struct index_name;
struct store;

/*
 * Wait until the index has every event, and give the name the id of its rule.
 * ERR_BEHIND: it has not after so many milliseconds.  Else as
 * transaction_read().
 */
enum err index_wait(struct store *, struct index_name *, int64_t ms);

#endif
