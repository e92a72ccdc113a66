/*
 * content_filter - the part of a filter that looks into an event: at its tags,
 * its data and its time.
 */
#ifndef STORE_READ_CONTENT_FILTER_H
#define STORE_READ_CONTENT_FILTER_H

#include <stddef.h>

#include "lib/err.h"
#include "lib/slice.h"

struct event;
struct filter;
struct page;
struct txn;

/*
 * Whether a filter accepts an event of a stream, as far as its content goes.
 * ERR_NO_EVENT: it does not.  Else the errors of txn.h, and ERR_NO_MEMORY.
 */
enum err content_filter_matches(struct txn *, const struct filter *,
    struct slice stream, const struct event *);

/*
 * Give the entries from index first on the tags of the events that they show.
 * Fails as txn.h and page_alloc() say.
 */
enum err content_filter_add_tags(struct txn *, struct page *, size_t first);

#endif
