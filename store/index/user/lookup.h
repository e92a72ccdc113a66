/*
 * lookup - the events of a user-defined index that have certain values.
 *
 * A reader names them as NAME, NAME:VALUE, or NAME:a="text";b=1.5.
 *
 * Where a compiled index has not been filled yet, the events are scanned, so it
 * is complete from the moment it is created.
 */
#ifndef STORE_INDEX_USER_LOOKUP_H
#define STORE_INDEX_USER_LOOKUP_H

#include "store/index/query_scan.h"
#include "store/index/user/long_ids.h"
#include "store/index/user/screen.h"

struct index_lookup {
	const struct user_index *index;
	uint64_t end; /* it knows the events below this position */

	/* Private. */
	struct txn *tx;
	struct user_index_state state;
	uint64_t filled;
	struct index_term terms[USER_INDEX_MAX_FIELDS];
	size_t nterms;
	struct long_id long_ids[USER_INDEX_MAX_FIELDS];
	size_t nlong_ids;
	struct query_range range; /* what is left of it */
	struct query_scan *scan;
	struct index_screen screen;
	struct buf postings;
};

/*
 * Close it whatever is returned.  ERR_NO_INDEX: there is none, it is stopped,
 * or it waits for a right.  ERR_INDEX_VALUE: the values are malformed, or do
 * not fit its fields.  Else as user_indexes_get().
 */
enum err index_lookup_open(
    struct index_lookup *, struct txn *, struct slice name_and_values);
void index_lookup_close(struct index_lookup *);

/* Once, before the first event.  Only the positions and the direction count. */
void index_lookup_begin(struct index_lookup *, const struct query_range *);

/*
 * As query_scan_next().  The event may have been erased or scavenged since.
 * ERR_NO_INDEX: the index has lost the right to the row's event.
 */
enum err index_lookup_next(
    struct index_lookup *, struct all_row *, size_t *cost, size_t max);

/*
 * Whether a lookup still finds an event that has lost fields since it got its
 * entries.  ERR_NO_EVENT: it does not.  A computed index cannot tell, so it
 * leaves the event out until it is filled anew.  Else as
 * index_lookup_open().
 */
enum err index_lookup_confirm(
    struct txn *, struct slice name_and_values, const struct indexing_event *);

#endif
