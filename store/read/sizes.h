/*
 * sizes - how many events and bytes streams, categories and types have.
 *
 * Bytes are those of the records, before compression.  Hidden events count
 * until they are scavenged.  Nothing is kept for this, so appends pay nothing.
 */
#ifndef STORE_READ_SIZES_H
#define STORE_READ_SIZES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

#define SIZES_MAX_STREAMS    100000 /* that one call scans */
#define SIZES_MAX_CATEGORIES 1000
#define SIZES_LARGEST        20
#define SIZES_SAMPLE         256

struct page;
struct txn;

struct size_total {
	struct slice name;
	uint64_t streams, events, bytes;
};

/* The sums over some streams, which the caller adds to those of the others. */
struct stream_sizes {
	struct slice after; /* a name; empty: from the first */
	struct page *page;  /* has the memory of the results */

	/* Out.  The first two have system streams, and names without a dash. */
	struct size_total categories[SIZES_MAX_CATEGORIES];
	struct size_total largest[SIZES_LARGEST]; /* the largest first */
	size_t ncategories, nlargest;
	struct slice next;     /* for after; empty: these were the last */
	uint64_t scanned, all; /* streams */
};

/* A transaction_f.  ERR_NO_MEMORY, ERR_CORRUPT. */
enum err stream_sizes_read(struct txn *, void *sizes);

/* Of a type with more than SIZES_SAMPLE events, from a sample of that many. */
struct type_size {
	struct size_total total; /* the caller sets its name */
	bool is_estimate;
};

/* A transaction_f.  ERR_BEHIND: the indexes are not complete.  ERR_CORRUPT. */
enum err type_size_read(struct txn *, void *size);

#endif
