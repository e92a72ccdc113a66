/*
 * numbering - give index entries the numbers that another server gave.
 *
 * Events are indexed as they are moved in, which usually gives the right
 * numbers.  The source's links arrive later and correct them:
 *
 *   a link whose event was scavenged   gets an entry, and later ones move up
 *   a link that was scavenged too      leaves a gap
 *   links that start over (a reset)    move the entries to their new numbers
 *   an event that has no link          loses its entry if no number is free
 *
 * Entries after the last link are counted on from it.  A correction rewrites
 * the index from there on, so pass as many links at once as possible.
 */
#ifndef STORE_INDEX_NUMBERING_H
#define STORE_INDEX_NUMBERING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/bdb/tables/indexes.h"

struct move;
struct rows;

struct index_link {
	struct index_key key;
	int64_t number;    /* in the index; below EVENT_POSITION_END */
	uint64_t position; /* of the event that was indexed; 0: unknown */

	/* What the entry shows: see entry.h. */
	struct slice stream; /* a valid name; empty for a gap */
	int64_t event;
	bool is_indirect; /* the indexed event is itself a link to that */
};

/*
 * Apply links that are grouped by index, each group in the source's order.  The
 * transaction must have written its index entries and stream records, and must
 * not add events afterwards.  What differs from Rill's own indexing is recorded
 * in the move.  Returns the errors of txn.h, and ERR_NO_MEMORY.
 */
enum err index_numbering_apply(
    struct rows *, struct move *, const struct index_link *, size_t n);

/* ERR_NO_EVENT: the index has no such entry under the link's number. */
enum err index_numbering_check(
    struct txn *, const struct move *, const struct index_link *);

#endif
