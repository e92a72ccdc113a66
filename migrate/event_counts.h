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
#define CTL_LEDGER_LINES 10000

/* All zero at first. */
struct ctl_ledger {
	void *lines;
	uint64_t nlines;
	struct ledger_line *newest;
};
void ctl_ledger_fini(struct ctl_ledger *);

/* Count an event.  reason must outlive the ledger; stream may be empty. */
void ctl_ledger_add(
    struct ctl_ledger *, const char *reason, struct slice stream);

/* Whether a line names this stream with this reason. */
bool ctl_ledger_has(
    const struct ctl_ledger *, const char *reason, struct slice stream);

/* Print the heading and the counts, unless there are none. */
void ctl_ledger_print(const struct ctl_ledger *, const char *heading);

#endif
