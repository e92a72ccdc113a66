/*
 * merge - entries of several indexes, in the order of $all.
 */
#ifndef STORE_INDEX_MERGE_H
#define STORE_INDEX_MERGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/bdb/tables/indexes.h"

struct all_row;

#define INDEX_MERGE_NAMES 16 /* of a filter; one that has more scans */

/* For each name an index and its supplement, and the supplement of no name. */
#define INDEX_MERGE_MAX (2 * INDEX_MERGE_NAMES + 1)

struct index_merge {
	struct index_key keys[INDEX_MERGE_MAX]; /* some may be the same */
	size_t n;
};

/*
 * Read at most n entries, as tbl_all_read() and tbl_all_read_back() do with
 * those of $all; n gets how many.  What stands in several indexes comes once.
 */
struct index_merge_rows {
	uint64_t at; /* from this position on; or below it */
	bool is_back;
	struct all_row *rows;
	size_t n;
};
enum err index_merge_read(
    struct txn *, const struct index_merge *, struct index_merge_rows *);

/*
 * The number of the first entry from a position on; behind the last one if
 * there is none.
 */
enum err index_merge_find(
    struct txn *, const struct index_key *, uint64_t position, int64_t *number);

/*
 * The number of the first entry that shows this event, which has a position: in
 * a category, that may be a link's.  ERR_NO_EVENT: there is none.
 */
enum err index_merge_find_event(struct txn *, const struct index_key *,
    const struct index_entry *, int64_t *number);

#endif
