/*
 * index_progress - how far each user-defined index has been filled.
 *
 * It is one row of the table of counters, whose reads see only what is
 * committed.  A subscriber that saw an uncommitted position could skip events.
 *
 *   key     "indexes"
 *   value   for each index: id 8 | position 8
 *
 * An index is listed before its first entry is written, and until its last one
 * has been deleted.
 */
#ifndef STORE_BDB_TABLES_INDEX_PROGRESS_H
#define STORE_BDB_TABLES_INDEX_PROGRESS_H

#include <stddef.h>
#include <stdint.h>

#include "store/bdb/txn.h"

#define INDEX_PROGRESS_SLOTS 256

/* As a position: its rows are being deleted. */
#define INDEX_PROGRESS_DROPPING UINT64_MAX

struct index_progress {
	size_t n;
	struct index_slot {
		uint64_t id;
		uint64_t position; /* it has all its events below this one */
	} slots[INDEX_PROGRESS_SLOTS];
};

/* ERR_CORRUPT, and the errors of txn.h. */
enum err tbl_index_progress_get(struct txn *, struct index_progress *);
enum err tbl_index_progress_put(struct txn *, const struct index_progress *);

/* NULL: the index is not listed. */
struct index_slot *index_progress_find(struct index_progress *, uint64_t id);

/* The position below which its rows can be read; 0 if there are none. */
uint64_t index_progress_of(struct index_progress *, uint64_t id);

#endif
