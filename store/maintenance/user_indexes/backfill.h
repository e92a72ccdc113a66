/*
 * backfill - filling compiled indexes from the events that a store already has,
 * and deleting the rows of indexes that are gone.
 *
 * The events are read without a lock, once for all indexes that are behind.
 * Only the last few are read under the write lock, so that appends can take
 * over (store/index/user/live.h).  Only the master can do this.
 *
 * Appends never take over an index with limited rights, so each call goes on
 * with those.
 */
#ifndef STORE_MAINTENANCE_USER_INDEXES_BACKFILL_H
#define STORE_MAINTENANCE_USER_INDEXES_BACKFILL_H

#include <stdbool.h>

#include "lib/err.h"

struct env;

/*
 * A node of release 0.4 takes the row of the progress for damage, so the index
 * of tag keys is begun only if with_tag_keys says that there is no such node.
 *
 * proceed is called between transactions, in several threads.  ERR_UNAVAILABLE:
 * it returned false. ERR_CORRUPT, ERR_NO_MEMORY, and the errors of
 * pace_write().
 */
enum err user_index_backfill(
    struct env *, bool with_tag_keys, bool (*proceed)(void *), void *arg);

#endif
