/*
 * index_rule - how the indexes of one kind get their names from events.
 *
 * Where a stream's category ends, and which member of the metadata is the
 * correlation id, can be set.  The setting is the query of the built-in
 * projection that writes such indexes in KurrentDB: see docs/indexes.md.
 */
#ifndef STORE_EVENTS_INDEX_RULE_H
#define STORE_EVENTS_INDEX_RULE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/slice.h"
#include "store/events/index_name.h"

struct buf;

#define INDEX_RULE_MAX_TEXT 200 /* bytes */

/* With only its kind set, it is the default rule. */
struct index_rule {
	enum index_kind kind;
	uint64_t id;  /* 0: the default; else the same for the same rule */
	bool is_last; /* a category ends at the last separator, not the first */
	char text[INDEX_RULE_MAX_TEXT]; /* the separator, member or tag key */
	size_t n;
};

/* The built-in projection of a kind, and its query until another is set. */
const char *index_rule_projection(enum index_kind);
const char *index_rule_default_query(enum index_kind);

/* False: no built-in projection has this name. */
bool index_rule_kind(struct slice projection, enum index_kind *);

/*
 * Read a query into a rule whose kind is set.  False: the rule is the default,
 * and *why is a sentence for the user.
 */
bool index_rule_parse(
    struct index_rule *, struct slice query, const char **why);

/* A stream's category, which points into its name; empty: it has none. */
struct slice index_rule_category(
    const struct index_rule *, struct slice stream);

/*
 * Add the correlation id of an event's metadata, if it has one.  Returns
 * whether that is a number or a boolean, not a string.
 */
bool index_rule_correlation(
    const struct index_rule *, struct slice metadata, struct buf *out);

/* False: by the default rule that returns false, which is quick to know. */
bool index_rule_may_lack_quotes(struct slice metadata);

#endif
