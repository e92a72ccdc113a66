/*
 * query - which events a decision depends on, by types and tags.
 *
 *   {"items": [{"types": ["a", "b"], "tags": ["x", "y"]}, ...]}
 *
 * An event matches an item if it has one of its types, unless it lists none,
 * and all of its tags.  It matches the query if it matches any item.  That is
 * the query of dcb.events/specification.
 */
#ifndef STORE_EVENTS_QUERY_H
#define STORE_EVENTS_QUERY_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/json/json.h"
#include "lib/slice.h"

#define QUERY_MAX_ITEMS 200
#define QUERY_MAX_NAMES 1000   /* types and tags of all items */
#define QUERY_MAX_BYTES 262144 /* of its JSON */

struct query_item {
	const struct slice *types, *tags;
	size_t ntypes, ntags;
};

struct query {
	struct slice json;        /* that it was read from; a copy */
	struct query_item *items; /* without any, it gets an empty one */
	size_t n;
	size_t nnames;
	bool has_tags;
};

/*
 * Read a query; free it with query_free().  NULL: *why is a sentence for the
 * user.
 */
struct query *query_read(struct json_value, const char **why);

/* The same of a text that may not be JSON. */
struct query *query_parse(struct slice text, const char **why);

void query_free(struct query **);

/* tags is the event's list: see tag.h. */
bool query_matches(const struct query *, struct slice type, struct slice tags);

#endif
