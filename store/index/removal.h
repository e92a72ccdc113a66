/*
 * removal - telling the next sweep about an event that is erased or scavenged.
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

#endif
