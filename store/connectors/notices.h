/*
 * notices - the deletions and erasures that a connector is told about.
 *
 * A notice stands at the position of a record in $all: a tombstone, the
 * metadata of a soft deletion, or a list of store/write/erasure_list.h.  The
 * connector needs no right to that record.  It is told about the streams whose
 * events it can get, or could before it lost a right.  A soft deletion that has
 * been undone gives no notice, so a rebuilt read model has that stream again.
 */
#ifndef STORE_CONNECTORS_NOTICES_H
#define STORE_CONNECTORS_NOTICES_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct connector_filter;
struct own_rights;
struct page;
struct txn;

struct notices {
	const struct connector_filter *filter;
	const struct own_rights *rights;
	bool with_deletions, with_erasures;
	int64_t from, end; /* the positions to search; end is not among them */

	/*
	 * Gets an entry for each record, in order.  A deletion has the deleted
	 * stream as its target_stream.  An erasure has none, and its data is
	 * the JSON array of the events.
	 */
	struct page *page;
	int64_t next; /* out: end, or less if that was too much for one read */
};

/* A transaction_f.  ERR_NO_MEMORY, and the errors of any read. */
enum err notices_read(struct txn *, void *notices);

#endif
