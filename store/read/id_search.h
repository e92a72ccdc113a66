/*
 * id_search - the events that have an id, in whichever stream.
 *
 * The segments say where they are (store/bdb/segments/id_scan.h).  Each is
 * shown if the caller could read it from its stream, the newest first.
 */
#ifndef STORE_READ_ID_SEARCH_H
#define STORE_READ_ID_SEARCH_H

#include <stdint.h>

#include "lib/err.h"
#include "lib/guid.h"

struct identity;
struct page;
struct txn;

struct id_search {
	const struct identity *who;
	struct guid id;
	uint64_t from;     /* search below this position; 0: everywhere */
	struct page *page; /* gets the events that the caller is shown */

	uint64_t streams;  /* out: how many the store has */
	uint64_t searched; /* out: the progress, from 0 to streams */
	uint64_t next;     /* out: the next step's from; 0: it is over */
};

/* One step: a transaction_f on a struct id_search.  Fails as source_read(). */
enum err id_search_run(struct txn *, void *search);

#endif
