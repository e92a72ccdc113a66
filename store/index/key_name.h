/*
 * key_name - the tag or correlation id that an index's key conceals.
 *
 * The table has only its digest (store/bdb/tables/indexes.h), so the name is
 * read from one of the index's events.
 */
#ifndef STORE_INDEX_KEY_NAME_H
#define STORE_INDEX_KEY_NAME_H

#include "store/bdb/tables/indexes.h"

/*
 * Give the key its name, if it lacks that, from the events of one of its blocks
 * or of its last one.  ERR_NO_EVENT: those are gone, or its rule has been
 * replaced.  ERR_CORRUPT, ERR_NO_MEMORY, and what txn.h names.
 */
enum err index_key_find_name(
    struct txn *, struct index_key *, const struct index_block *);

#endif
