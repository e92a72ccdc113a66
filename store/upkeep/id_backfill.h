/*
 * id_backfill - write the event ids that a move has deferred.
 *
 * Ids are random, so once their table outgrows the cache, each one costs a read
 * and a write of a page.  A large move therefore counts them as forgotten
 * (tbl_streams.h), and at its end reads the events again and inserts their ids
 * in sorted order.  Until then, a retry of a moved event is not recognized.
 */
#ifndef STORE_UPKEEP_ID_BACKFILL_H
#define STORE_UPKEEP_ID_BACKFILL_H

#include <stdbool.h>
#include <stdint.h>

#include "store/base/err.h"

struct store;

/*
 * Do the next part, up to half a million events, and add their count to
 * *events. The move's row records the progress.  Returns what run_write() does.
 */
enum err id_backfill_step(struct store *, uint64_t *events, bool *is_done);

#endif
