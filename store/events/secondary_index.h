/*
 * secondary_index - KurrentDB's $idx-all, $idx-ce-CATEGORY and $idx-et-TYPE,
 * and Rill's own $idx-tag-TAG.
 *
 * A client reads one as $all, with its name as the only prefix of a filter on
 * streams.  It has the events whose stream and type do not begin with $.  Its
 * categories end at the first dash whatever $by_category says, and a name
 * without a dash is its own category.
 */
#ifndef STORE_EVENTS_SECONDARY_INDEX_H
#define STORE_EVENTS_SECONDARY_INDEX_H

#include <stdbool.h>

#include "lib/slice.h"
#include "store/events/index_name.h"

#define SECONDARY_INDEX_PREFIX "$idx-"
#define USER_INDEX_PREFIX      SECONDARY_INDEX_PREFIX "user-" /* see filter.h */

/* Whether there is one of this name. */
bool secondary_index_exists(struct slice name);

/* The tag that its events must have; empty: none. */
struct slice secondary_index_tag(struct slice name);

/* Whether the one of this name has events of a stream, or of a type. */
bool secondary_index_has_stream(struct slice name, struct slice stream);
bool secondary_index_has_type(struct slice name, struct slice type);

/*
 * The index that has all its events, but for those of a stream that is named
 * like the category; it borrows from the name.  False: there is none.
 */
bool secondary_index_source(struct slice name, struct index_name *);

/* People give the name of a user-defined index with its prefix, or without. */
static inline struct slice
user_index_strip_prefix(struct slice name)
{
	return slice_starts(name, USER_INDEX_PREFIX) &&
		       name.n > strlen(USER_INDEX_PREFIX)
		   ? slice_from(name, strlen(USER_INDEX_PREFIX))
		   : name;
}

#endif
