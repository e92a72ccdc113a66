/*
 * removal - the entries of an event that is erased or scavenged.
 */
#ifndef STORE_INDEX_REMOVAL_H
#define STORE_INDEX_REMOVAL_H

#include "store/index/entry.h"
#include "store/index/settings.h"

/*
 * Queue the indexes of its tags and its correlation id by these rules: see
 * store/bdb/tables/sweep_queue.h, also for the errors.  ERR_NO_MEMORY.
 */
enum err index_removal_queue(
    struct txn *, const struct index_rules *, const struct indexing_event *);

/*
 * Whether an event that has lost fields still belongs in the index of a tag or
 * a correlation id.  ERR_NO_EVENT: it does not.  Else as index_settings_read().
 */
enum err index_removal_check(
    struct txn *, const struct index_key *, const struct indexing_event *);

#endif
