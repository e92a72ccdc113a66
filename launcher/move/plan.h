/*
 * plan - what a node does about KurrentDB's log beside its data folder.
 *
 * See store/process/move_state.h.  KurrentDB's files are only read.
 */
#ifndef LAUNCHER_MOVE_PLAN_H
#define LAUNCHER_MOVE_PLAN_H

#include <stdbool.h>

struct plan;

/* Keep KurrentDB's data as closed as it was, even without its settings. */
void move_plan_set_defaults(struct plan *);

/*
 * With the run lock held: begin a move, or check the one that was begun, and
 * fill in the plan's move.  Dies if the node cannot continue.
 */
void move_plan_prepare(struct plan *);

/* The same for --move-ahead.  Dies if the node has a store already. */
void move_plan_prepare_ahead(struct plan *);

/* Whether all files of the log are still as they were when the move began. */
bool move_plan_is_current(const struct plan *);

#endif
