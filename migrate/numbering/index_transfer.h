/*
 * index_transfer - repeat in a move what a new query or a reset of a system
 * projection did to KurrentDB's links.
 *
 * There, a new query applies from where the projection stands, and all earlier
 * links stay.  A reset replaces only the streams that get links again.  Rill
 * keeps the indexes of each rule apart (store/index/settings.h), so the earlier
 * entries are copied to the new rule, and the agent fills in the rest.
 */
#ifndef MIGRATE_NUMBERING_INDEX_TRANSFER_H
#define MIGRATE_NUMBERING_INDEX_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/err.h"
#include "store/events/index_rule.h"

struct store;

struct index_transfer {
	struct index_rule from, to; /* of one kind; the same only for a reset */
	uint64_t end;  /* the position after the last event handled by "from" */
	bool is_reset; /* "to" applies from the first event on */
};

/*
 * Call it while the indexes are complete, before the event that sets the rule
 * is written.  It takes many transactions, and must be repeated if interrupted.
 * ERR_TAKEN: an application's append has ended the move, and nothing was
 * changed.  Else as transaction_write().
 */
enum err index_transfer_run(struct store *, const struct index_transfer *);

#endif
