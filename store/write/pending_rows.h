/*
 * pending_rows - events that a large transaction writes together, in the order
 * that suits each table.
 */
#ifndef STORE_WRITE_PENDING_ROWS_H
#define STORE_WRITE_PENDING_ROWS_H

#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"

struct all_row;
struct new_event;
struct txn;

/* All zero at first. */
struct pending_rows {
	struct buf all, events;
	uint64_t first_new_stream; /* ids from here on have no rows yet */
};
void pending_rows_fini(struct pending_rows *);

/* The event's record is borrowed until it is written.  ERR_NO_MEMORY. */
enum err pending_rows_add(
    struct pending_rows *, const struct all_row *, const struct new_event *);

/* Write them to the tables events and all, and forget them.  As txn.h. */
enum err pending_rows_write(struct pending_rows *, struct txn *);

#endif
