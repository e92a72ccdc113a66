/*
 * erasures - erase here what another Rill has erased after it was copied.
 *
 * That happens before the record in $erasures is written, so the store never
 * says that an erasure is complete while it has the data.  A record that names
 * a stream costs a read of that stream.  The others, and those of fields, cost
 * a read of the source's $all, which serves for all records that it has by
 * then.
 *
 * As after any erasure, the data stays in this store's files until its purge.
 */
#ifndef MIGRATE_HISTORY_ERASURES_H
#define MIGRATE_HISTORY_ERASURES_H

#include "lib/err.h"

struct migrate_event;
struct migration;

/*
 * Call it for each event before it is added to the batch, also one that is
 * omitted.  Fails as batches_write(), migrate_source_next(), pairing_run() and
 * continuity_commit().
 */
enum err erasures_carry(struct migration *, const struct migrate_event *);

#endif
