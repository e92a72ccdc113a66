/*
 * invariants - what must hold at every moment, and what excuses it.
 *
 * 1. What a node has called safe restores from its timeline, unless it has not
 *    looked since its batches were swept.  Once that timeline is
 *    dropped, each event restores from another, unless it was given up:
 *      - by a restore to an earlier moment that has become the main line,
 *      - by `backup forget --force`,
 *      - on a side line that nobody holds, after "backup_days" by the clocks
 *        of its store and of the one that drops it,
 *      - or because it was shipped during the very update that dropped it.
 * 2. A node can read the events that it has offloaded under a hold, except
 *    those that somebody removed on purpose.  A hold ends by a person's word,
 *    or "backup_days" after a takeover.
 * 3. An empty node never gets a fork that the main line's store has seen.  A
 *    store that runs as the main line loses that only by a person's word, or to
 *    a dispute.
 * 4. The main line's erasures apply to every restore, and a side line's only to
 *    itself.  A copy that first comes after a list has expired is beyond reach.
 *    What a copy has shipped on a timeline, be it an event or an erasure, is no
 *    part of the past of a store that a person has preferred to it.  Nor do its
 *    erasures reach the store that has diverged from it, during their dispute.
 *    A store whose timeline was dropped no longer knows where it left the copy.
 * 5. After a purge, no object from before it has the data of an erased event.
 *
 * Each call ends the run if one is broken.  scenario.c has those that hold only
 * once the faults have stopped.
 */
#ifndef TESTS_SIMULATION_BACKUP_INVARIANTS_H
#define TESTS_SIMULATION_BACKUP_INVARIANTS_H

#include "store/maintenance/continuous_backup/restore_plan.h"
#include "tests/simulation/backup/stores.h"

void invariants_check(void);

/* Check a restore to this moment too, if the backup admits to having it. */
void invariants_check_moment(struct restore_target);

/* The events that were called safe, and that nobody gave up. */
event_set invariants_owed(void);

/* The catalog has been written. */
void invariants_see_catalog(
    const struct catalog *before, const struct connection *writer);

/* A look has succeeded with this catalog. */
void invariants_see_look(
    struct node *, const struct catalog *, const struct standing *);

/* The node believes that it holds these segments. */
void invariants_see_hold(
    struct node *, const struct contents *, uint64_t timeline);

void invariants_see_safe(const struct node *, const struct commit *);

/* The purge that this commit has requested is called complete. */
void invariants_see_purge(const struct commit *);

#endif
