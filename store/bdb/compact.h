/*
 * compact - giving a table's free room back to the file system.
 *
 * Berkeley DB never makes a file smaller by itself: pages that became empty are
 * kept for later use, and half-empty ones stay as they are.  Here the records
 * of neighbouring pages are moved together, then pages from the end of the file
 * are moved to free places before it, and the end is cut off.
 *
 * The library does so in many small transactions of its own, while others read
 * and write.  We give it the table in pieces, and can stop after each of them;
 * what was done until then stays.
 *
 * One step takes long.  Before the end of a file is cut off, the list of the
 * table's free pages is sorted.  Whoever needs a new page in the table waits
 * for that, about a second for 500 MiB.
 */
#ifndef STORE_BDB_COMPACT_H
#define STORE_BDB_COMPACT_H

#include <stdbool.h>

#include "lib/err.h"
#include "store/bdb/env.h"

/* Asked between two pieces; false: stop. */
typedef bool compact_go_on_f(void *arg);

struct compact {
	enum table table;
	compact_go_on_f *go_on;
	void *arg;
};

/*
 * Whether the disk has room for work that can wait, such as this.  All such
 * work writes to the log, and a log that finds the disk full stops the store,
 * so it must end long before that.
 */
bool compact_has_room(struct env *);

/*
 * ERR_UNAVAILABLE: told to stop.  ERR_BUSY: others were in the way too
 * often.  ERR_RECOVERY, ERR_DISK_FULL, ERR_NO_MEMORY, ERR_IO.
 */
enum err compact_table(struct env *, const struct compact *);

/*
 * Only give back the pages that are empty already: move others to their
 * places, and cut the end off.  The same errors.
 */
enum err compact_shrink(struct env *, const struct compact *);

#endif
