/*
 * stream_list - the streams that somebody may read, in the order of their
 * names.
 *
 * Deleted ones are left out; and metastreams, unless the prefix begins as their
 * names do.
 */
#ifndef STORE_READ_STREAM_LIST_H
#define STORE_READ_STREAM_LIST_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"

struct identity;
struct page;
struct txn;

/* Names that one call scans, about: many may be left out. */
#define STREAM_LIST_MAX_SCANNED 5000

struct stream_list {
	const struct identity *who;
	struct slice prefix;   /* that names begin with */
	struct slice contains; /* a part of them, in any case of ASCII */
	struct slice after;    /* only names behind this one; empty: all */
	bool without_system;   /* none whose names begin with $ */
	struct slice token;    /* instead of after: see page_token.h */
	size_t n;              /* streams at most */

	/* Out, in the page's memory: */
	struct slice next;       /* the name to continue after */
	struct slice next_token; /* or a token, if the reader may not know it */
	bool has_more;
};

/*
 * Add an entry for each to the page, which is empty.  Of an entry its stream is
 * set, and number and time of its event: those of the stream's newest one.  The
 * time is 0 where that event is removed or damaged.  ERR_INVALID: a bad token.
 */
enum err stream_list_read(struct txn *, struct stream_list *, struct page *);

/*
 * Add such an entry for one stream, unless it is not there or not for this
 * reader.  The name stands in the page's memory.
 */
enum err stream_list_show(
    struct txn *, const struct identity *who, struct slice name, struct page *);

#endif
