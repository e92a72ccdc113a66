/*
 * event_counts - counts of events by stream and reason, for a migration's
 * reports.
 */
#ifndef MIGRATE_EVENT_COUNTS_H
#define MIGRATE_EVENT_COUNTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/slice.h"

/* Further streams are counted together, so that memory is bounded. */
#define EVENT_COUNTS_LINES 10000

/* All zero at first. */
struct event_counts {
	void *lines;
	uint64_t nlines;
	struct count_line *newest;
};
void event_counts_fini(struct event_counts *);

/* Count an event.  reason must outlive the counts; stream may be empty. */
void event_counts_add(
    struct event_counts *, const char *reason, struct slice stream);

/* Whether a line names this stream with this reason. */
bool event_counts_has(
    const struct event_counts *, const char *reason, struct slice stream);

/* Print the heading and the counts, unless there are none. */
void event_counts_print(const struct event_counts *, const char *heading);

#endif
