/*
 * row_set - the contents of all tables of a store at one moment.
 *
 * Each event overwrites the one before, so a store has only a few
 * rows.  A struct row_set is copied by assignment, and a row is never freed.
 */
#ifndef TESTS_SIMULATION_NODE_ROW_SET_H
#define TESTS_SIMULATION_NODE_ROW_SET_H

#include "store/bdb/write_set.h"

#define MAX_ROWS 12

/* The row whose value is the id of the store's last write. */
#define HEAD_TABLE TABLE_INDEXES
#define HEAD_KEY   slice_str("head")

struct row_set {
	const struct written_row *sorted[MAX_ROWS];
	size_t n;
	struct write *head; /* as its row says */
};

/* The index of the first row that is not below this key, or n. */
size_t row_set_seek(const struct row_set *, enum table, struct slice key);

/* NULL: there is none. */
const struct written_row *row_set_find(
    const struct row_set *, enum table, struct slice key);

void row_set_put(
    struct row_set *, enum table, struct slice key, struct slice value);

/* False: there was none. */
bool row_set_delete(struct row_set *, enum table, struct slice key);

#endif
