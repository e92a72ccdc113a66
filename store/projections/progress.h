/*
 * progress - how far a projection is, and what has been computed.
 *
 * Written by rill-projector, with everything else that comes of the same
 * events.
 *
 * Each run of a projection, from its making or a reset on, has a GUID and
 * streams of its own, so that nothing of another one can get among them.
 *
 * $projected-<run>: the newest event is a JSON object, of which here is read:
 *
 *   at         ES-Position, an object
 *   position   the same for people
 *   stream     the feed that it reads; $all for several
 *   id         the last place in it that was handled
 *   after      a position up to which all counts as handled
 *   progress   100 once it has caught up; members of 0.5 report it as percent
 *   handled    events, since it began
 *   refused    writes that earlier releases skipped, since it began
 *   unreadable events that it skipped since it never could read them
 *   disclosed  "at" and "position" without regard to these
 *   buffered   events that had been read and were waiting to be handled
 *   completed  true: it has read all that it was to read
 *   fault      why it stopped; counts as long as the definition's event is the
 *              one that the member definition numbers
 *   lacksRight true: that fault is a stream that it may not read or write
 *   version    of the definition with which it was last started
 *   sinceStart events handled since then
 *   busyMs     milliseconds that handling those took
 *   moved      present once it has resumed from another server's checkpoint
 *   cached     partitions whose states are in memory
 *
 * $projected-<run>/<partition>: the newest event is [state], or [state, result]
 * where a result is made of the state; null is none.  Without partitions there
 * is the one without a name, and so is a state that all share.
 *
 * $projected-$links-<run> outlives the run: see projector/link_targets.mjs.
 */
#ifndef STORE_PROJECTIONS_PROGRESS_H
#define STORE_PROJECTIONS_PROGRESS_H

#include <stdbool.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "lib/slice.h"

struct json_t;
struct store;

/*
 * Add the state, or the result, of a partition as JSON: nothing if there is
 * none.  Returns what transaction_read() returns, or ERR_NO_MEMORY.
 */
struct progress_query {
	struct slice run, partition;
	const struct json_t *source; /* see migrated.h; or NULL */
	bool wants_result;
};
enum err progress_read_state(
    struct store *, const struct progress_query *, struct buf *);

#endif
