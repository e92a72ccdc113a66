/*
 * comparison - whether readers get the same of each stream here and on a peer:
 * numbers, ids, types and bytes, deletions, metadata and ACLs.  What only one
 * side has is a difference too.
 *
 * A sweep reads both logs while they are written, and keeps its progress in the
 * document "comparison".  So whoever finishes the comparison, in any process,
 * reads only what has come since.  Progress is checked against the peer's log
 * before it is used, and carries over from following to mirroring.
 */
#ifndef MIGRATE_COMPARISON_COMPARISON_H
#define MIGRATE_COMPARISON_COMPARISON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/logging/log.h"

struct comparison;
struct event_page;
struct migrate_context;
struct selection;

enum comparison_kind {
	COMPARE_MOVED_IN, /* the peer's events are copied here */

	/*
	 * Rill's are appended there.  Times, positions and the numbers of
	 * metadata may differ.  Projections' output, and the streams of either
	 * server itself, are reported apart and are no differences.
	 */
	COMPARE_MIRRORED
};

/*
 * The context needs http and store.  It and the selection (NULL: all streams)
 * stay the caller's, and must outlive the comparison.  That makes connections
 * of its own.
 */
struct comparison *comparison_new(const struct migrate_context *,
    const struct selection *, enum comparison_kind);

/* Saves the progress if it can, so call it before the store is closed. */
void comparison_free(struct comparison **);

/*
 * A follower calls it with each page of the peer that it has written, also an
 * empty one: steps go no further than that.  A mirror need not call it.
 */
void comparison_touch(struct comparison *, const struct event_page *);

/*
 * Work for about this long, or return at once if nothing is due.  Call it a few
 * times a second.  Lag is no difference, and one that goes away is forgotten.
 * Fails as migrate_source_next() and transaction_write(), and reports why; a
 * later call tries again.
 */
enum err comparison_step(struct comparison *, int64_t budget_ms);

/*
 * With both sides quiet, compare whatever is not yet known to be equal, and
 * print the differences.  *differ gets the number of such streams.  Fails as
 * above, or with ERR_UNAVAILABLE if the user interrupts; then nothing is known.
 */
enum err comparison_finish(struct comparison *, uint64_t *differ);

#define COMPARISON_NAMES 5

struct comparison_state {
	uint64_t differences; /* streams */
	uint64_t apart;       /* those that differ and do not count */
	size_t nnames;
	char names[COMPARISON_NAMES][LOG_QUOTE_SIZE]; /* of the first, quoted */
	bool is_swept; /* a sweep has completed: finish reads only the tail */
	double share;  /* of that sweep, from 0 to 1 */
	int64_t finish_ms; /* an estimate for comparison_finish() */
};

/* It asks neither side, and is valid right after comparison_new(). */
void comparison_state(const struct comparison *, struct comparison_state *);

#endif
