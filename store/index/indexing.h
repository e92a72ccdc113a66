/*
 * indexing - events put into the indexes they stand in, in the transaction
 * that writes them.
 *
 * Who appends keeps one of these from one transaction to the next: it remembers
 * the newest block of the indexes that it wrote to, so most appends read none.
 * That holds as long as nobody else has appended since, which the next position
 * tells, or has taken entries away, which the table's revision tells.
 *
 * Where the table is behind (see store/bdb/tables/backfill.h), or damaged,
 * events are written without it, and the agent catches up: no append fails for
 * an index's sake alone.  The same holds for each rule that has been set
 * (settings.h).
 */
#ifndef STORE_INDEX_INDEXING_H
#define STORE_INDEX_INDEXING_H

#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/index/entry.h"

struct content_keys;
struct content_rules;
struct indexing;
struct txn;

struct indexing *indexing_new(void);
void indexing_free(struct indexing **);

/*
 * A transaction that has the write lock begins to write at this position;
 * add an event that it writes, which has its number and position, and its keys
 * or NULL; write what was added, up to the next position.  What txn.h names.
 */
enum err indexing_begin(struct indexing *, struct txn *, uint64_t position);
enum err indexing_add(struct indexing *, const struct indexing_event *,
    const struct content_keys *);
enum err indexing_end(struct indexing *, uint64_t position);

/* The rules by which other threads find an event's keys: content_keys.h. */
struct content_rules *indexing_content_rules(const struct indexing *);

/* Whether these keys, which may be NULL, are by the transaction's rules. */
bool indexing_accepts(const struct indexing *, const struct content_keys *);

/*
 * After indexing_begin(): an event is being erased.  Leave gaps for the tags
 * and correlation ids that it had before and has not afterwards, also in
 * indexes that are behind.  Both have its number and position.  Those of a rule
 * that has been replaced stay.  ERR_CORRUPT, ERR_NO_MEMORY, what txn.h names.
 */
enum err indexing_erase(struct indexing *, const struct indexing_event *before,
    const struct indexing_event *after);

/*
 * The number of an index's newest entry, one that this transaction adds
 * included; EVENT_NUMBER_NONE: it has none.  But if only notices and gaps
 * follow the expected one, it is that: not every reader is shown them.
 * ERR_BEHIND: the index is not complete.
 */
enum err indexing_last(struct indexing *, const struct index_name *,
    int64_t expected, int64_t *last);

/* The position of that entry; -1: it has none.  ERR_BEHIND. */
enum err indexing_newest(
    struct indexing *, const struct index_name *, int64_t *position);

/* Write the newest blocks, so that the transaction can read the table. */
enum err indexing_write(struct indexing *);

/*
 * After indexing_begin(): leave the indexes of correlation ids behind, from the
 * first event on that has one.  See settings.h.
 */
void indexing_defer_correlation(struct indexing *);

/*
 * After indexing_begin(): add an entry to an index that is behind, unless it
 * has it.  Entries come sorted by key and position.  End with indexing_write().
 */
enum err indexing_add_sorted(
    struct indexing *, const struct index_key *, const struct index_entry *);

/* Whether all indexes that are not deferred have every event so far. */
bool indexing_is_complete(const struct indexing *);

/* Write and forget the newest blocks, so that the caller may change them. */
enum err indexing_flush(struct indexing *);

/* The transaction is committed: what is remembered holds. */
void indexing_confirm(struct indexing *);

struct all_row;

/* The upgrade step for the default rules, see upgrade.h. */
enum err indexing_catch_up(struct txn *, const struct all_row *, size_t n);

/*
 * The step for the rules that have been set, for the supplement and for tags;
 * its backfill position is the minimum of theirs.
 */
enum err indexing_rebuild(struct txn *, const struct all_row *, size_t n);
enum err indexing_get_rebuilt(struct txn *, uint64_t *position);
enum err indexing_put_rebuilt(struct txn *, uint64_t position);

#endif
