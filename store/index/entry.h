/*
 * entry - the entry that an event has in the indexes, by one rule.
 *
 * Events of ordinary streams have entries.  Links have them only in lists of
 * streams and in their category.  The metadata and the tombstone of an ordinary
 * stream have them as in KurrentDB: a deletion in the category and in
 * $et-$deleted, other metadata under its type, the first in $streams.
 *
 * An entry's number never changes, not even when the indexes are built again
 * from the events.  So what an earlier version left out is indexed only if the
 * event has EVENT_LINK_COUNTS, which it gets when it is written: links,
 * metadata, tombstones, and correlation ids that are not strings.
 *
 * The supplement has what a filter on $all would miss in the default indexes of
 * a category, or of a type that does not begin with $.  No feed shows it, so it
 * has old events too.
 *
 *   under the category   tombstones, and links without EVENT_LINK_COUNTS
 *   under the type       events of system streams and metastreams
 *   under no name        tombstones that were imported with such a type
 */
#ifndef STORE_INDEX_ENTRY_H
#define STORE_INDEX_ENTRY_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/indexes.h"

struct buf;
struct event;
struct tag_rules;

/* The type under which deletions are indexed. */
#define INDEX_TYPE_DELETED "$deleted"

static inline bool
index_entry_is_supplement(const struct index_rule *rule)
{
	return rule->kind == INDEX_SUPPLEMENT_KIND &&
	       rule->id == INDEX_SUPPLEMENT_ID;
}

/* The key of the supplement for a category or a type, or for no name. */
void index_entry_supplement_key(struct index_key *, struct slice of);

/*
 * Added to the number in the entry of a metadata event; a tombstone's has this
 * bit anyway.  Readers that know nothing of such entries find no event there.
 */
#define INDEX_ENTRY_NOTICE (INT64_C(1) << 62)

/* Whether it is a notice: the entry of metadata or of a tombstone. */
static inline bool
index_entry_is_notice(const struct index_entry *entry)
{
	return entry->number >= INDEX_ENTRY_NOTICE;
}

/* An event that has its number and position. */
struct indexing_event {
	struct slice stream;
	uint64_t stream_id;
	const struct event *event;
};

/* Whether events of this stream can have entries outside the supplement. */
bool index_entry_may_be_of(struct slice stream);

/* Whether an event that is no link needs EVENT_LINK_COUNTS for an entry. */
bool index_entry_needs_flag(struct slice stream, const struct event *);

/*
 * Find the entry and the key of its index.  A link's entry in its category has
 * the link's position, and names the event that the link leads to: so versions
 * that know nothing of such entries show the right one.
 *
 * A rule for tags or correlation ids needs no transaction.
 *
 * ERR_NO_EVENT: it has none by this rule.  ERR_NO_MEMORY, and what txn.h names.
 */
struct index_placing {
	struct slice of; /* category, type or id; in the event or the text */
	struct index_key key;
	struct index_entry entry;
	struct buf *text;                  /* the caller's; it is written to */
	const struct tag_rules *tag_rules; /* the caller's, for tags */
	struct slice more;                 /* private: tags that are left */
};
enum err index_entry_find(struct txn *, const struct index_rule *,
    const struct indexing_event *, struct index_placing *);

/* Advance to its next entry, since it has one for each tag.  False: no more. */
bool index_entry_next(const struct index_rule *, struct index_placing *);

/*
 * Whether the event has an entry with the key of a placing, of which only that
 * and the tag rules are read.  Returns as index_entry_find().
 */
enum err index_entry_find_key(struct txn *, const struct index_rule *,
    const struct indexing_event *, const struct index_placing *);

#endif
