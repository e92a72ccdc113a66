/*
 * separators - remove deleted keys from the internal pages of tables.
 *
 * When a B-tree splits a leaf, the start of the first key on the right goes up
 * into the parent, and stays there after that row is deleted.  In the table of
 * indexes it holds part of a tag or a correlation id, and in that of streams
 * part of a partition's name.  Here each separator that may do so becomes a
 * prefix of the first key that now follows it.  No row moves, and the change is
 * logged like any other.
 *
 * The pages of each node are its own, so each does this for itself, while it
 * serves.  It reads one page for each such separator, and writes only where one
 * is out of date.  The old bytes remain in the log and in pages' free space.
 * The table must not be compacted meanwhile.
 */
#ifndef STORE_BDB_SEPARATORS_H
#define STORE_BDB_SEPARATORS_H

#include <stdbool.h>

#include "lib/err.h"

struct env;

/*
 * proceed is called before each transaction.  ERR_UNAVAILABLE: it returned
 * false.  ERR_CORRUPT: a page is not as expected.  ERR_DISK_FULL, and the
 * errors of txn_run_once().
 */
enum err separators_renew(struct env *, bool (*proceed)(void *), void *arg);

#endif
