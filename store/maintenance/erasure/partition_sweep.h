/*
 * partition_sweep - remove values from the names in the table of streams.
 *
 * Projections name streams after partitions, which are values from events.  So
 * does a consumer group that reads a tag, a correlation id or a partition.
 * Once such a stream is soft-deleted and scavenged, its last metadata is
 * removed, and it and its metastream get random names.  Their records have to
 * stay: counters add them up, and index entries lead to their ids.  If the old
 * name is written to again, its numbers start at 0; so a stream keeps its name
 * while a consumer group reads or writes it.  Those of a deleted group keep
 * theirs until the value is gone from the events.
 *
 * Only the master can sweep.  A sweep may be stopped after any transaction.
 */
#ifndef STORE_MAINTENANCE_ERASURE_PARTITION_SWEEP_H
#define STORE_MAINTENANCE_ERASURE_PARTITION_SWEEP_H

#include <stdbool.h>

#include "lib/err.h"
#include "lib/slice.h"

struct env;
struct txn;

/*
 * Whether a stream holds the state, results or checkpoints of one partition.
 * The errors of tbl_streams_get(), but for ERR_NO_STREAM.
 */
enum err partition_sweep_covers(
    struct txn *, struct slice stream, bool *covers);

/* Parameters and errors as for index_sweep_run(). */
enum err partition_sweep_run(struct env *, bool (*proceed)(void *), void *arg);

#endif
