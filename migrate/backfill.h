/*
 * backfill - write the rows with random keys that a move has deferred.
 *
 * Once their table outgrows the cache, each such row costs a read and a write
 * of a page.  A move therefore counts the event ids of long streams as
 * forgotten (store/bdb/tables/streams.h), and leaves the indexes of correlation
 * ids behind (store/index/settings.h).  At its end it reads those events again,
 * sorts the rows on the disk, and writes them in one pass over each table.
 * Until then a retry of such an event is not recognized, and $bc- is not read.
 */
#ifndef MIGRATE_BACKFILL_H
#define MIGRATE_BACKFILL_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct store;

struct backfill_request {
	struct store *store;
	const char *dir; /* for temporary files, of 40 bytes a row at most */
	bool with_ids;   /* else only the indexes, and the move goes on */

	/* Called between transactions; done rises from 0 to 1.  False: stop. */
	bool (*proceed)(void *arg, double done, uint64_t rows);
	void *arg;
};

/*
 * Write what is due, if anything, and flush the log.  After a stop, which is no
 * error, the next call begins again.  Returns what transaction_write() does.
 */
enum err backfill_run(const struct backfill_request *);

#endif
