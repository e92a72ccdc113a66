/*
 * id_search - the events that have an id, in whichever stream.
 *
 * Ids are kept by stream, so each stream is asked, the newest first.  That
 * costs appends nothing, and far less than reading every event.
 */
#ifndef STORE_READ_ID_SEARCH_H
#define STORE_READ_ID_SEARCH_H

#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"

/* One step ends after so many streams, or events found. */
#define ID_SEARCH_STREAMS 50000
#define ID_SEARCH_EVENTS  4

struct identity;
struct page;
struct txn;

struct id_search {
	const struct identity *who;
	struct guid id;
	uint64_t from;     /* the stream id to begin with; 0: the newest */
	struct page *page; /* gets the events that the caller is shown */

	uint64_t streams; /* out: how many the store has */
	uint64_t next;    /* out: the next step's from; 0: it is over */
};

/* One step: a transaction_f on a struct id_search.  Fails as source_read(). */
enum err id_search_run(struct txn *, void *search);

#endif
