/*
 * scan - finding the events that are to be erased, a few at a time.
 *
 * It finds all that are in the tables, also those that no reader is shown:
 * truncated, expired, or in a deleted stream.
 */
#ifndef STORE_MAINTENANCE_ERASURE_SCAN_H
#define STORE_MAINTENANCE_ERASURE_SCAN_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"
#include "store/write/erasure.h"

struct page;
struct txn;

/* One event, all of a stream, or all with a tag. */
struct erasure_choice {
	struct slice stream; /* empty: the tag decides */
	int64_t number;      /* EVENT_NUMBER_NONE: all of the stream */
	struct slice tag;
};

struct erasure_scan {
	struct erasure_choice choice;
	uint64_t end;      /* only events below this position */
	int64_t from;      /* a number, or for a tag a position; 0 at first */
	struct page *page; /* gets the events, erased or not; perhaps none */

	/* What came of it. */
	uint64_t stream_ids[ERASURE_MAX_EVENTS]; /* of the page's entries */
	int64_t next;                            /* from, for the next call */
	bool is_done;
};

/*
 * Replace the page's events by as many of the next ones as one transaction
 * should erase: a txn_body_f.  ERR_NO_STREAM, ERR_NO_EVENT: the stream has
 * never had any event, or none with this number.  ERR_BEHIND: the index of the
 * tag is not complete.
 */
enum err erasure_scan_read(struct txn *, void *scan);

#endif
