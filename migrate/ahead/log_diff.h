/*
 * log_diff - how KurrentDB's log differs from what was copied of it.
 *
 * Both have their events in the same order.  One that only the store has was
 * scavenged, and one that has lost its data was redacted.  With any other
 * difference the two have diverged: the log was truncated, or is another one.
 *
 * The store is only read.  Failures are reported.  ERR_INVALID: they have
 * diverged.  ERR_UNAVAILABLE: the user has interrupted.  Else as
 * migrate_source_next(), transaction_read() and removals_add().
 */
#ifndef MIGRATE_AHEAD_LOG_DIFF_H
#define MIGRATE_AHEAD_LOG_DIFF_H

#include <stdbool.h>
#include <stdint.h>

#include "store/bdb/tables/move.h"

struct migration;
struct removals;

struct log_diff {
	struct migration *migration;
	struct removals *removals; /* gets what was scavenged or redacted */
	struct move move;

	/* Zero at first. */
	uint64_t compared;
	struct json_t *lost_ends; /* by stream: its last number here, if gone */
};
void log_diff_fini(struct log_diff *);

/* Commit positions.  The store has no event more than margin after its own. */
struct log_range {
	uint64_t start, end, margin;
};

/* Ranges must come in order, and not overlap. */
enum err log_diff_compare(struct log_diff *, struct log_range);

/*
 * Call it after the last range.  Scavenging spares a stream's last event, so a
 * stream that has lost that must continue in the rest of the log.
 */
enum err log_diff_check_tail(struct log_diff *);

/* Report that they have diverged, and how.  Returns ERR_INVALID. */
enum err log_diff_refuse(struct log_diff *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

#endif
