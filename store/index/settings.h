/*
 * settings - which rule the indexes of each kind follow in a store.
 *
 * The query of a built-in projection is the "query" of the newest event of
 * $projections-NAME, where KurrentDB has it too.  As an event it is replicated,
 * backed up and exported like any other.
 *
 * The indexes of the default rules are always kept, since filters use them.
 * Another rule has its own rows in the table and its own backfill position
 * (store/bdb/tables/indexes.h), so setting one rewrites nothing: its indexes
 * are behind until the agent has filled them (upgrade.h).  The rows of a rule
 * that was replaced stay, and continue with their numbers if it is set again.
 *
 * Of the default rules, only that of correlation ids can be behind the others:
 * a move defers it (store/bdb/tables/move.h), and fills it at its end.  If an
 * application appends before that, the agent does.
 *
 * Tags have a rule for each key that $settings has tag rules for; its indexes
 * have the explicit tags of that key too.  So a new tag rule puts only the
 * indexes of its own key behind.  The default rule has all explicit tags.
 */
#ifndef STORE_INDEX_SETTINGS_H
#define STORE_INDEX_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/events/index_rule.h"
#include "store/events/tag_rule.h"

struct buf;
struct txn;

#define INDEX_SETTINGS_STREAM "$projections-" /* and a projection's name */
#define INDEX_SETTINGS_TYPE   "$ProjectionUpdated"

/* The stream that holds the query of a kind; points into out. */
#define INDEX_SETTINGS_NAME_SIZE 40
struct slice index_settings_stream(
    char out[INDEX_SETTINGS_NAME_SIZE], enum index_kind);

static inline bool
index_settings_is_deferrable(const struct index_rule *rule)
{
	return rule->kind == INDEX_CORRELATION && rule->id == 0;
}

/* Whether a write to this stream may change a rule. */
bool index_settings_are_in(struct slice stream);

/*
 * Put the query of a kind into a buf.  An event that has no valid query sets
 * the default.  ERR_NO_MEMORY, or what txn.h names.
 */
enum err index_settings_query(struct txn *, enum index_kind, struct buf *);

/* The rule that this query gives.  Fails likewise. */
enum err index_settings_rule(
    struct txn *, enum index_kind, struct index_rule *);

/* The same, but ERR_BEHIND unless its indexes have every event. */
enum err index_settings_complete(
    struct txn *, enum index_kind, struct index_rule *);

/* Give a name the id of its rule.  Fails as index_settings_query(). */
enum err index_settings_resolve(struct txn *, struct index_name *);

/* The same, but ERR_BEHIND unless the index has every event. */
enum err index_settings_require(struct txn *, struct index_name *);

/* How far the supplement (entry.h) is filled.  Fails as tbl_backfill_get(). */
enum err index_settings_supplement_end(struct txn *, uint64_t *position);

/*
 * All rules whose indexes are kept: the default ones, then those set, then the
 * supplement, which has the slot that a rule set for $et- would take, then
 * those of tags.
 */
#define INDEX_DEFAULT_RULES INDEX_STREAMS /* backfilled with the table */
#define INDEX_MAX_RULES     (2 * INDEX_DEFAULT_RULES + 1 + TAG_RULES_MAX)
struct index_rules {
	struct index_rule rules[INDEX_MAX_RULES];
	uint64_t filled[INDEX_MAX_RULES]; /* how far each has been filled */
	size_t n;
	struct tag_rules tag_rules;
};

/* ERR_UNAVAILABLE: the table is not there yet.  Else as above. */
enum err index_settings_read(struct txn *, struct index_rules *);

/* Only the default rules, with backfill positions of 0. */
void index_settings_default(struct index_rules *);

#endif
