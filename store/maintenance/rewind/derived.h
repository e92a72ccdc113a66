/*
 * derived - the steps of rewind.h for what follows from events.  Each can be
 * repeated, and has the errors of txn_run_once().
 */
#ifndef STORE_MAINTENANCE_REWIND_DERIVED_H
#define STORE_MAINTENANCE_REWIND_DERIVED_H

#include <stdint.h>

#include "store/bdb/txn.h"

struct rows;

/* Remove the entries from a position on.  This scans the whole table. */
enum err rewind_indexes(struct env *, uint64_t end);

/* Move back each consumer group that is beyond the end of what it reads. */
enum err rewind_groups(struct env *, uint64_t end);

/*
 * Reset the projection that keeps a state in this stream.  ERR_NO_STREAM: none
 * does, or no longer.
 */
enum err rewind_projection(struct rows *, struct slice state_stream);

#endif
