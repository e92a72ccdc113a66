/*
 * source_backlog - about how many events a reader of a feed still has to read.
 *
 * The next few are read.  If the feed goes on behind them, the rest is taken to
 * be as dense as they are.
 */
#ifndef STORE_READ_SOURCE_BACKLOG_H
#define STORE_READ_SOURCE_BACKLOG_H

#include <stdint.h>

#include "lib/err.h"

struct page;
struct source;
struct txn;

struct source_backlog {
	int64_t place;     /* the reader is done with those below it ... */
	uint64_t position; /* ... and with the events below this */
	int *samples; /* that may still be read; without one, all is unseen */

	/* What is found. */
	double events; /* 0: none was seen */
	double passed; /* events before them, by the same measure */
	double unseen; /* places that were not read, if no event was seen */
};

/*
 * Open the source, and fill in the rest; the page is scratch space.  It needs
 * no offloaded block.  The errors of source_open(), and those of the tables.
 */
enum err source_find_backlog(
    struct txn *, struct source *, struct source_backlog *, struct page *);

#endif
