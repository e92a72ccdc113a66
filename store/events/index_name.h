/*
 * index_name - the names of the streams that the server keeps by itself.
 *
 * docs/indexes.md says what they are for.
 */
#ifndef STORE_EVENTS_INDEX_NAME_H
#define STORE_EVENTS_INDEX_NAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"

/* The numbers are stored in keys. */
enum index_kind {
	INDEX_CATEGORY = 1,     /* $ce-<category>: its events */
	INDEX_TYPE,             /* $et-<type>: the events of a type */
	INDEX_CORRELATION,      /* $bc-<id>: events with this $correlationId */
	INDEX_CATEGORY_STREAMS, /* $category-<category>: its streams */
	INDEX_STREAMS,          /* $streams: all of them */
	INDEX_TAG               /* $tag-<tag>: KurrentDB has only those above */
};
#define INDEX_KINDS (INDEX_TAG + 1) /* for arrays by kind */

struct index_name {
	enum index_kind kind;
	struct slice of; /* the category, type, id or tag; borrowed */
	uint64_t rule;   /* the id of its rule: see index_rule.h */
};

/* It gets the default rule.  False: no index has this name. */
bool index_name_parse(struct slice stream, struct index_name *);

/* What precedes the category, type or id in the name of such an index. */
const char *index_name_prefix(enum index_kind);

/* Whether it has an entry for each stream, not for each event. */
bool index_lists_streams(enum index_kind);

/* Whether its name comes from the data or metadata of events. */
static inline bool
index_is_of_content(enum index_kind kind)
{
	return kind == INDEX_CORRELATION || kind == INDEX_TAG;
}

#endif
