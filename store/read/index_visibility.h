/*
 * index_visibility - whether a reader may know that an index exists.
 *
 * Its name is a value from its events.  So for a reader who may read none of
 * them, it looks like an index that no event has ever been in.
 */
#ifndef STORE_READ_INDEX_VISIBILITY_H
#define STORE_READ_INDEX_VISIBILITY_H

#include <stdbool.h>

#include "lib/err.h"

/* Every read repeats the search, so a larger index counts as visible. */
#define INDEX_VISIBILITY_MAX_ENTRIES 10000
#define INDEX_VISIBILITY_MAX_STREAMS 250

struct source;
struct txn;

/*
 * The source is an index that has entries; its who, index, end and keeps_links
 * are set.  Returns the errors of txn.h, or ERR_CORRUPT.
 */
enum err index_visibility_find(
    struct txn *, const struct source *, bool *is_visible);

#endif
