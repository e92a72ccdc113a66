/*
 * anchor - the newest events that a move has read, by which it knows later that
 * the source still has the same history.
 *
 * Each batch stores it as the mark of its source: see store/bdb/tables/move.h.
 */
#ifndef MIGRATE_HISTORY_ANCHOR_H
#define MIGRATE_HISTORY_ANCHOR_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/guid.h"
#include "migrate/kurrentdb/event_page.h"
#include "store/events/name.h"

struct move_mark;

/* All zero: there is none, as after a run of release 0.5. */
struct anchor {
	/* The last event of $all, copied or not. */
	bool exists;
	bool is_end; /* AtomPub shows only where it ends, which is at.commit */
	struct log_position at;
	struct guid id;

	/*
	 * The last one that was selected, of a stream whose name no purge has
	 * to forget; the name is "" if there was none.
	 */
	struct {
		char stream[STREAM_MAX_META_NAME + 1];
		int64_t number;
		struct guid id;
	} copied;
};

/* Move it to the end of a page, after selection_filter(). */
void anchor_advance(struct anchor *, const struct event_page *);

/* As the text of a mark.  One that makes no sense is read as no anchor. */
void anchor_encode(const struct anchor *, struct move_mark *);
void anchor_decode(struct anchor *, const struct move_mark *);

#endif
