/*
 * sweep - one pass over the peer's log and this store's, side by side.
 *
 * The peer's pages come from the caller.  The positions of their counterparts
 * wait in a heap, and a walk of the local log strikes them off.  An event that
 * is not among them may still come, since a mirror does not keep the order
 * between streams.  So the walk waits there until the event is overdue.
 */
#ifndef MIGRATE_COMPARISON_SWEEP_H
#define MIGRATE_COMPARISON_SWEEP_H

#include <stdbool.h>
#include <stdint.h>

#include "migrate/comparison/scope.h"

/* Where a sweep can resume. */
struct sweep_place {
	char cursor[EVENT_PAGE_CURSOR];
	uint64_t streams; /* that begin before it */
};

struct sweep {
	struct scope *scope;
	bool is_review;           /* it repeats what another has compared */
	struct sweep_place place; /* behind the last page */
	uint64_t position;        /* of the walk */
	uint64_t end;             /* at which that stops */
	uint64_t overdue;         /* events below it are not waited for */
	uint64_t arrived_end;     /* behind the latest counterpart */
	uint64_t matched_end;     /* likewise, of those that come in order */
	bool can_walk;            /* else it waits for the next page */

	/* All that was matched before the safe place has been struck off. */
	struct sweep_place safe, next_safe;
	uint64_t next_safe_end;

	struct buf heap;
	struct page *page;
};

/* At the start of both logs, and without an end. */
void sweep_init(struct sweep *, struct scope *, bool is_review);
void sweep_fini(struct sweep *);

/*
 * Compare the next page, which is filtered and has its data.  With may_overrun,
 * what follows the last event that is here may not have been copied yet.
 * Returns what transaction_read() does, and reports a failure.
 */
enum err sweep_add_page(
    struct sweep *, const struct event_page *, bool may_overrun);

/* Walk on for some thousand events, and update can_walk.  Fails likewise. */
enum err sweep_walk(struct sweep *);

/* Stop waiting for the events below a position. */
void sweep_give_up(struct sweep *, uint64_t position);

#endif
