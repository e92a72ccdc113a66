/*
 * batches - how a migration's events get into the store.
 *
 * Events wait in the migration's batch.  Each batch carries the anchor, and is
 * refused if the store has lost an earlier one, as in a failover.  The
 * functions fail as import_write(), and report why.
 */
#ifndef MIGRATE_BATCHES_H
#define MIGRATE_BATCHES_H

#include <stdbool.h>

#include "lib/err.h"

struct migration;

/* Decide whether they are written in bulk, and begin the first. */
void batches_begin(struct migration *);

/* Drop what waits.  After a failure, that waits for a batch in flight. */
void batches_end(struct migration *);

/* Start to write the batch.  Only one that defers ids continues meanwhile. */
enum err batches_send(struct migration *);

/* Write it, and wait. */
enum err batches_write(struct migration *);

/* Whether the store still has all that was written.  ERR_CONFLICT: no. */
enum err batches_check(const struct migration *);

/* Whether to name one more event that does not come as it was. */
bool batches_may_report(struct migration *);

#endif
