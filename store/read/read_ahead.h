/*
 * read_ahead - the next events of a stream, kept for a walk over many streams.
 *
 * In $all or an index, events of many streams take turns, and each would cost a
 * descent of the B-tree.  So when a walk comes back to a stream, the events
 * that stand beside the wanted one are copied too, and kept until they have
 * been asked for.  The copies belong to the process, so they outlast a page and
 * a request.  They take 8 MiB at most, however many clients read.
 *
 * Only committed events are copied, and those change only by an erasure or by
 * scavenging.  A copy is used only by a snapshot that has seen neither since it
 * was made.  Any thread may call, and none waits for another.
 */
#ifndef STORE_READ_READ_AHEAD_H
#define STORE_READ_READ_AHEAD_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"

struct event;
struct page;
struct txn;

/* What changes with every transaction that erases or removes events. */
struct read_ahead_stamp {
	uint64_t opening; /* see env_opening(); 0: not read yet */
	uint64_t removed, skipped;
	int64_t last_erasure;
};

/* Of one walk in one transaction.  All zero: events are read one by one. */
struct read_ahead {
	bool is_on;
	struct read_ahead_stamp stamp;
	uint64_t end; /* see stream_end() */
};

/* For a walk that goes up, and has so many places left before its feed ends. */
struct read_ahead read_ahead_begin(const struct txn *, int64_t places_left);

/* Where to find an event, and where to put it. */
struct read_ahead_request {
	struct txn *tx;
	struct page *page;
	uint64_t stream_id;
	struct event *event; /* its number is set */
};

/* As tbl_events_get(). */
enum err read_ahead_get(struct read_ahead *, const struct read_ahead_request *);

#endif
