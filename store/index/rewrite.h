/*
 * rewrite - replace the tail of an index, in one transaction.
 *
 * The old entries are read into memory first, at about 6 bytes each.  The
 * caller takes them one by one, and writes those that stay under their new
 * numbers.  All functions return the errors of txn.h.
 */
#ifndef STORE_INDEX_REWRITE_H
#define STORE_INDEX_REWRITE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "store/bdb/tables/indexes.h"

struct index_rewrite {
	struct txn *tx;
	const struct index_key *key;

	/* The next old entry that is not a gap; NULL if none is left. */
	const struct index_entry *old;
	int64_t old_number;

	int64_t next;           /* the lowest number that can be written */
	struct index_block out; /* its "last" is the last position written */

	/* Private. */
	struct buf blocks;
	size_t read_at, stale_at; /* offsets in blocks */
	struct index_block in;
	struct index_entry entries[INDEX_BLOCK];
	unsigned int i;
};

/*
 * Start at this number or somewhat before it; the index must reach that far.
 * tx and key are set, and the rest is zero.  ERR_NO_MEMORY.
 */
enum err index_rewrite_begin(struct index_rewrite *, int64_t number);

/* Move on to the next old entry. */
void index_rewrite_advance(struct index_rewrite *);

/* Numbers and positions must rise.  Skipped numbers become gaps. */
enum err index_rewrite_put(
    struct index_rewrite *, int64_t number, const struct index_entry *);

/* Always call it.  If e is ERR_OK, the index now ends with what was written. */
enum err index_rewrite_end(struct index_rewrite *, enum err e);

#endif
