/*
 * leaf_prefetch - asking the kernel for the pages that a scan will read next.
 *
 * Random keys scatter a table's leaves all over its file.  The kernel cannot
 * predict their order, and the library reads no page before it needs it, so a
 * scan would wait for the disk at every leaf.
 *
 * The library has no call that lists leaves, so their numbers come from the
 * inner pages in the file.  Those are read without a lock, and may be outdated
 * or torn.  At worst, the wrong pages are prefetched.
 */
#ifndef STORE_BDB_CACHES_LEAF_PREFETCH_H
#define STORE_BDB_CACHES_LEAF_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"

/* At a time: a flush of the log may have to queue behind them. */
#define LEAF_PREFETCH_PAGES 256

struct leaf_list {
	uint32_t pages[LEAF_PREFETCH_PAGES];
	size_t n;
};

/*
 * List the leaves of a table's file in the order of their keys, starting with
 * the one that would hold this key.  The list ends at an inner page that cannot
 * be read, and is empty if the table has only one page.
 */
void leaf_prefetch_list(int fd, struct slice key, struct leaf_list *);

/* Start reading those leaves, and return without waiting for them. */
void leaf_prefetch_start(int fd, struct slice key);

#endif
