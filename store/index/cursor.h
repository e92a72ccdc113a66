/*
 * cursor - an iterator over one index, which moves by positions and skips gaps.
 *
 * All functions return the errors of txn.h, and ERR_CORRUPT.  To run past the
 * last entry is no error: it sets is_done.
 */
#ifndef STORE_INDEX_CURSOR_H
#define STORE_INDEX_CURSOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/bdb/tables/indexes.h"

struct index_cursor {
	/* The caller sets these. */
	struct txn *tx;
	struct index_key key;
	bool is_back;

	uint64_t length; /* entries and gaps, when it was opened */
	bool is_done;
	size_t reads; /* blocks, so far */

	/* Private. */
	uint64_t last_block;
	unsigned int i;
	struct index_block block;
	struct index_entry entries[INDEX_BLOCK];
};

/* Find its length.  It stands on no entry until index_cursor_seek(). */
enum err index_cursor_open(struct index_cursor *);

/*
 * Go to the first entry at or beyond a position, in the cursor's direction.
 * One that is over stays so.  A position near the current one is found fastest.
 */
enum err index_cursor_seek(struct index_cursor *, uint64_t position);

/* Go to the next entry in its direction. */
enum err index_cursor_step(struct index_cursor *);

static inline const struct index_entry *
index_cursor_entry(const struct index_cursor *c)
{
	assert(!c->is_done);
	return &c->entries[c->i];
}

static inline int64_t
index_cursor_number(const struct index_cursor *c)
{
	return (int64_t)(c->block.number * INDEX_BLOCK + c->i);
}

/*
 * Go to the first entry or gap from a position on, or behind the last; only
 * index_cursor_number() can be asked then.  The index must not be empty.
 */
enum err index_cursor_locate(struct index_cursor *, uint64_t position);

#endif
