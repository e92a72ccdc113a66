/*
 * rule_history - the queries that the source's system projections have had, and
 * how far each had come when its query changed.  See index_transfer.h.
 */
#ifndef MIGRATE_NUMBERING_RULE_HISTORY_H
#define MIGRATE_NUMBERING_RULE_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/buf.h"
#include "lib/err.h"
#include "store/events/index_rule.h"

struct migrate_context;
struct migrate_event;

struct system_projection {
	uint64_t rule; /* its id */
	int64_t epoch; /* changes with each reset; 0 before the first */
	bool has_run;
	bool has_mixed_links; /* its rule has changed after it had run */

	/* The metadata of its newest ones since the last reset. */
	struct buf link, checkpoint;
	uint64_t earlier_end; /* how far it had come before that reset */
};

/* All zero at first. */
struct rule_history {
	struct system_projection projections[INDEX_KINDS];
	bool is_partial; /* the caller has skipped the start of the log */
};
void rule_history_fini(struct rule_history *);

/* Call it for each event of the source, in order, even if that is omitted. */
void rule_history_record(struct rule_history *, const struct migrate_event *);

/*
 * If the event changes or resets a system projection, do to the indexes what it
 * did to the links.  All earlier events must be recorded and written, and this
 * one not.  A partial history is then read again from the source.  Fails as
 * migrate_source_next() and transaction_write(), and reports why.
 */
enum err rule_history_apply(struct rule_history *,
    const struct migrate_context *, const struct migrate_event *);

/* Print which links a move that renumbers will not keep. */
void rule_history_warn(const struct rule_history *);

#endif
