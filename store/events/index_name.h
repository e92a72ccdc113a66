/*
 * index_name - the streams that the server keeps by itself, and what is in
 * them.
 *
 * docs/indexes.md says what they are for.
 */
#ifndef STORE_EVENTS_INDEX_NAME_H
#define STORE_EVENTS_INDEX_NAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/base/slice.h"

struct buf;
struct event;

/* The numbers stand in keys. */
enum index_kind {
	INDEX_CATEGORY = 1,     /* $ce-<category>: its events */
	INDEX_TYPE,             /* $et-<type>: the events of a type */
	INDEX_CORRELATION,      /* $bc-<id>: events with this $correlationId */
	INDEX_CATEGORY_STREAMS, /* $category-<category>: its streams */
	INDEX_STREAMS           /* $streams: all of them */
};

struct index_name {
	enum index_kind kind;
	struct slice of; /* the category, type or id; borrowed */
};

/* False: no index has this name. */
bool index_name_parse(struct slice stream, struct index_name *);

/* Whether it has an entry for each stream, not for each event. */
bool index_lists_streams(enum index_kind);

/* Add what an event's metadata has as $correlationId, if it has one. */
void index_correlation(struct buf *out, struct slice metadata);

/*
 * The indexes that an event stands in, which has number and stream: those of
 * ordinary streams do, but for deletions.  Links stand in lists of streams, and
 * in their category if they are marked so: those that led somewhere when this
 * version or a later one wrote them.  The names borrow from stream, event and
 * text, which is written to.
 */
#define INDEX_MOST_NAMES 5
struct index_names {
	struct index_name names[INDEX_MOST_NAMES];
	size_t n;
};
void index_names_of(struct index_names *, struct slice stream,
    const struct event *, struct buf *text);

#endif
