/*
 * id_backfill - write the event ids that a move has deferred.
 *
 * Ids are random, so once their table outgrows the cache, each one costs a read
 * and a write of a page.  A large move therefore counts them as forgotten
 * (store/bdb/tables/streams.h), and at its end reads the events again and
 * inserts their ids in sorted runs.  Until then, a retry of a migrated event
 * is not recognized.
 */
#ifndef MIGRATE_ID_BACKFILL_H
#define MIGRATE_ID_BACKFILL_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct store;

/* Called between parts, with the number of ids so far.  False: stop. */
typedef bool id_backfill_progress_f(void *arg, uint64_t ids);

/*
 * Write the ids that are due, if any.  The move's row records the progress, so
 * the next call resumes.  Returns what transaction_write() does.
 */
enum err id_backfill_run(struct store *, id_backfill_progress_f *, void *arg);

#endif
