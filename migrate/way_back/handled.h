/*
 * handled - which of the old server's records a reader has handled here.
 *
 * The reader has handled all places of a feed below one.  The old server has
 * the same events at other places, and not quite in the same order, so each of
 * its records is looked up here by stream and id.  Each server computes the
 * output of projections by itself, which is therefore known only by its cause.
 */
#ifndef MIGRATE_WAY_BACK_HANDLED_H
#define MIGRATE_WAY_BACK_HANDLED_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/slice.h"

struct event;
struct event_page;
struct json_t;
struct store;

enum feed_kind {
	FEED_STREAM, /* it has the same events on both servers, in order */
	FEED_OUTPUT, /* a stream that a projection writes */
	FEED_INDEX,
	FEED_ALL
};

enum standing {
	STANDING_UNKNOWN,  /* the server's own record, or one that is gone */
	STANDING_DOUBTFUL, /* it may be pending */
	STANDING_PENDING,
	STANDING_HANDLED,
	STANDING_SETTLED /* so is all that stands before it there */
};

struct handled {
	struct store *store;
	struct slice feed; /* borrowed */
	int64_t next;      /* the first place here that is not handled */

	/* No event overtook more than so many on its way to the old server. */
	size_t window;

	/* Found by handled_open(). */
	enum feed_kind kind;
	int64_t end;           /* the highest value that next can have */
	uint64_t pending_from; /* a position; not of FEED_STREAM, FEED_OUTPUT */
	uint64_t settled_below; /* likewise; of FEED_OUTPUT, a number */
	struct json_t *causes;  /* of FEED_OUTPUT: their newest numbers */

	/* Of FEED_INDEX: by stream, its newest handled entry there so far. */
	struct json_t *followed;
};

/*
 * The first four members are set.  Close it either way.  Returns what
 * transaction_read() does, or ERR_BEHIND for an index that is being built.
 */
enum err handled_open(struct handled *);
void handled_close(struct handled *);

/*
 * Fill in the standing of each record in a page of the old server's feed, the
 * newest first, whose links are not resolved.  Returns what transaction_read()
 * does.
 */
enum err handled_judge(
    const struct handled *, const struct event_page *, enum standing *);

/* Whether a projection of Rill's has written it. */
bool handled_is_output(const struct event *);

/* Whether the old server's event is this one, or its own output for it. */
bool handled_is_same(const struct event *here, const struct event *there);

#endif
