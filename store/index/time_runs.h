/*
 * time_runs - finding the positions of a time, although clocks step back.
 *
 * $all is divided into runs in which times rise, so that each can be searched
 * by bisection.  An event that is older than the one before it begins a new
 * run: after a clock was corrected, a failover, or an import.  When there are
 * too many, two neighbours become one, and a search in it is widened by its
 * skew.  So disorder makes a search scan more events, but never miss one.
 *
 * Removing events leaves the runs true.
 */
#ifndef STORE_INDEX_TIME_RUNS_H
#define STORE_INDEX_TIME_RUNS_H

#include "store/bdb/tables/events.h"
#include "store/bdb/tables/time_runs.h"
#include "store/read/stream.h"

struct all_row;

/* From since to just before until, in ticks.  0: that side is open. */
struct time_window {
	int64_t since, until;
};

/* Ascending, and none is empty.  One more than runs, for what they lack. */
struct time_ranges {
	struct stream_range ranges[TIME_RUNS_MAX + 1];
	size_t n;
};

/* Record the next event of $all.  The caller moves end. */
void time_runs_add(struct time_runs *, uint64_t position, int64_t created);

/*
 * The positions outside of which the window has no event.  Events of other
 * times may be among them.  ERR_CORRUPT.
 */
enum err time_runs_find(
    struct txn *, const struct time_window *, struct time_ranges *);

/*
 * As tbl_events_check_age(), for a write, which must not need the bucket.  An
 * offloaded event counts as live until all events of its segment have expired.
 */
enum err time_runs_check_age(
    struct txn *, uint64_t stream_id, int64_t number, int64_t oldest);

/* A search in one stream for events that $maxAge hides, or does not. */
struct age_search {
	struct events_range range; /* from moves up */
	int64_t oldest;            /* ticks: events before are expired */
	bool is_live;              /* the event at from is known not to be */
};

/*
 * Move past the expired events.  Where times are badly out of order, or events
 * are offloaded or removed meanwhile, it may stop early, but it passes no live
 * one. ERR_CORRUPT.
 */
enum err time_runs_skip_expired(struct txn *, struct age_search *);

/*
 * Move to the next expired event.  ERR_NO_EVENT: there is none, as far as the
 * runs reach.  ERR_TOO_LARGE: enough for one transaction; call it again.
 * ERR_CORRUPT.
 */
enum err time_runs_find_expired(struct txn *, struct age_search *);

/* A struct upgrade_step, for the events that an older version wrote. */
enum err time_runs_catch_up(struct txn *, const struct all_row *, size_t n);
enum err time_runs_get_backfill(struct txn *, uint64_t *position);
enum err time_runs_put_backfill(struct txn *, uint64_t position);

#endif
