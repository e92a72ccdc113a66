/*
 * stored_events - the events that the tables have of a stream, shown or not.
 *
 * They come in the order of their numbers, a page in each transaction.  The
 * stand-ins of a repair are left out.
 */
#ifndef STORE_MAINTENANCE_ONE_STREAM_STORED_EVENTS_H
#define STORE_MAINTENANCE_ONE_STREAM_STORED_EVENTS_H

#include "store/events/page.h"

struct env;
struct store;

struct stored_events {
	struct store *store; /* the node's; or NULL, and then */
	struct env *env;     /* a store that nobody else uses */
	struct slice stream;
	int64_t from; /* the least number; it advances */

	uint64_t stand_ins; /* that were passed */

	/* Private, and zero at first. */
	struct page *page;
	size_t at;
	int64_t next;
	bool is_done;
};

/*
 * The next one, borrowed until the next call.  ERR_NO_EVENT: there are no more.
 * ERR_CORRUPT: one is missing from env.  Else the errors of a transaction.
 */
enum err stored_events_next(struct stored_events *, const struct event **);

void stored_events_fini(struct stored_events *);

#endif
