/*
 * rollback - whether tables were swapped for older ones.
 *
 * Recovery replays only what follows the last checkpoint, so it accepts a table
 * from before that.  The flush mark shows it for all tables together, and the
 * last event for those by which a stream is read, and a count of events for the
 * open segment.
 */
#ifndef STORE_BDB_RECOVERY_ROLLBACK_H
#define STORE_BDB_RECOVERY_ROLLBACK_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct env;

/*
 * How many events the tables have ever taken, which falls only when a restore
 * rewinds them.  0: it cannot be read.
 */
uint64_t rollback_count_events(struct env *);

/*
 * For a recovered store that nobody else uses.  ERR_CORRUPT: a table is old,
 * and why says so, without a full stop.  What cannot be read passes: other
 * checks report that.
 */
enum err rollback_check(struct env *, char *why, size_t size);

#endif
