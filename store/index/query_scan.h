/*
 * query_scan - the events that may match a query, found through the indexes.
 *
 * The indexes of an item are intersected, shortest first, and the items are
 * merged.  An index that is much longer than the item's shortest is left out,
 * since reading the events costs less.  So the caller must check each event.
 */
#ifndef STORE_INDEX_QUERY_SCAN_H
#define STORE_INDEX_QUERY_SCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct all_row;
struct index_key;
struct query;
struct query_scan;
struct tag_rules;
struct txn;

struct query_range {
	const struct query *query;
	const struct tag_rules *rules; /* may be NULL */
	int64_t first, last; /* positions, both included; first >= 0 */
	bool is_back;
	/* Without a query: exactly the events that are in all these indexes. */
	const struct index_key *keys;
	size_t nkeys;
};

/*
 * Begin a scan.  The caller has made sure that the indexes are complete.  Free
 * it whatever is returned: the errors of txn.h, ERR_NO_MEMORY.
 */
enum err query_scan_new(
    struct query_scan **, struct txn *, const struct query_range *);
void query_scan_free(struct query_scan **);

/*
 * Find the next candidate.  What that took is added to *cost, in units of
 * reading an event.  ERR_NO_EVENT: there is none.  ERR_TOO_COMPLEX: the cost
 * has exceeded max; the scan has advanced, up to but excluding row->position.
 */
enum err query_scan_next(
    struct query_scan *, struct all_row *row, size_t *cost, size_t max);

/*
 * Whether the indexes alone say that the event of a row matches the scan's
 * query.  They may still have entries of an erased event.  ERR_BEHIND: they
 * cannot tell.  The errors of txn.h.  *cost grows as above.
 */
enum err query_scan_matches(
    struct query_scan *, const struct all_row *, bool *matches, size_t *cost);

#endif
