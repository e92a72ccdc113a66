/*
 * batch - what one transaction of a writer does.
 */
#ifndef STORE_PROCESS_WRITER_BATCH_H
#define STORE_PROCESS_WRITER_BATCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct change;
struct indexing;
struct store;
struct txn;

struct batch {
	struct store *store;
	struct indexing *indexing; /* NULL: no events are written */
	const struct change **changes;
	size_t n;
	uint64_t begin, end; /* the next position before and after it */
	uint64_t skipped;    /* positions between those that got no event */
};

/*
 * Execute the changes of a batch: a transaction_f.  Before the commit, it
 * announces the streams that are written to, see wakeup.h.
 */
enum err batch_apply(struct txn *, void *batch);

#endif
