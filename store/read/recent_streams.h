/*
 * recent_streams - the streams that somebody may read, the last written to
 * first.
 *
 * What is left out is left out as by stream_list.h.  With a type, or a prefix
 * that names a category, only events in that index are scanned.
 */
#ifndef STORE_READ_RECENT_STREAMS_H
#define STORE_READ_RECENT_STREAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct identity;
struct page;
struct txn;

/* What one call scans: rows of events, and streams. */
#define RECENT_MAX_ROWS    20000
#define RECENT_MAX_STREAMS 2000

struct recent_streams {
	const struct identity *who;
	struct slice prefix; /* that names begin with */
	struct slice type;   /* that one of its events has; empty: any */
	bool without_system; /* none whose names begin with $ */
	uint64_t before;     /* only events below this position; 0: all */
	size_t n;            /* streams at most */
	uint64_t next; /* out: the position to continue below; 0: no more */
};

/*
 * Add entries to the page, which is empty, as stream_list_read() does.  Through
 * an index, a stream comes again in a later call that meets an older event of
 * it. ERR_BEHIND: the index of the type is not complete.
 */
enum err recent_streams_read(
    struct txn *, struct recent_streams *, struct page *);

#endif
