/*
 * scrub - overwriting with zeros what deleted rows have left behind in the
 * tables' pages, and in the cache.
 *
 * Berkeley DB never clears what it frees.  A deleted row stays in the free
 * space of its page, or on a free page, and a split or a compaction leaves
 * copies of the rows that it moves.  A new page even starts with the contents
 * of whichever page had its buffer in the cache, from any table.
 *
 * Free space means nothing to the library, so the zeros are not logged, and a
 * scrub needs no disk space.  Others read and write meanwhile.
 */
#ifndef STORE_BDB_SCRUB_H
#define STORE_BDB_SCRUB_H

#include <stdbool.h>

#include "lib/err.h"

struct env;

/* Asked between two steps, with no lock held; false: stop. */
typedef bool scrub_proceed_f(void *arg);

/*
 * Scrub all tables.  Afterwards their files have no trace of rows that were
 * deleted or replaced before the call; the log still has.  No table may be
 * compacted meanwhile: that moves pages past the scrub.
 *
 * ERR_UNAVAILABLE: the callback returned false.  ERR_BUSY, ERR_RECOVERY,
 * ERR_NO_MEMORY, ERR_DISK_FULL, ERR_IO.
 */
enum err scrub_tables(struct env *, scrub_proceed_f *, void *arg);

#endif
