/*
 * tag_keys - the keys that tags have in a store, by rule or in $tags.
 */
#ifndef STORE_READ_SEARCH_TAG_KEYS_H
#define STORE_READ_SEARCH_TAG_KEYS_H

#include "store/index/user/registry.h"

/*
 * Add them to a list (tag.h), sorted.  Of those in $tags, there are up to 256.
 * ERR_NO_MEMORY, ERR_CORRUPT, and the errors of txn.h.
 */
enum err tag_keys_read(
    struct txn *, struct user_index_state *, struct buf *list);

#endif
