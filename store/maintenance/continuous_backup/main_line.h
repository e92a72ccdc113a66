/*
 * main_line - which timeline is the original's.
 *
 * A store cannot tell from its own disk whether it is a copy, so the catalog
 * records it.  Every later timeline begins as a pending fork of the one that an
 * empty node would restore, its *predecessor*.  If that one's store answers, or
 * ships on, the fork is a side line.  Otherwise it takes over (watch.h).  If a
 * store that was superseded turns up again, only a person can choose.
 *
 * These only edit the catalog in memory.  Those with a repository also have the
 * errors of batch_get_newest_whole().
 */
#ifndef STORE_MAINTENANCE_CONTINUOUS_BACKUP_MAIN_LINE_H
#define STORE_MAINTENANCE_CONTINUOUS_BACKUP_MAIN_LINE_H

#include "store/bdb/continuous_backup/backup_rows.h"
#include "store/maintenance/continuous_backup/catalog.h"

/*
 * Bring the states up to date, as the rest need them.  Afterwards one timeline
 * is the main line, unless there is none at all.
 */
enum err main_line_resolve(struct repository *, struct catalog *);

/*
 * The same, at the cost of more requests.  It also finds a superseded store
 * that has returned, shipped, and died before it read the catalog.
 */
enum err main_line_examine(struct repository *, struct catalog *);

/*
 * The timeline that an empty node restores, after main_line_examine().
 * ERR_NO_EVENT: it has no snapshot yet.  ERR_CONFLICT: a person has to choose;
 * the bucket's why says how.
 */
enum err main_line_follow(
    struct repository *, const struct catalog *, const struct timeline **);

/* Give a state to the timeline that was just added.  It has its origin. */
enum err main_line_admit(
    struct repository *, struct catalog *, struct timeline *, bool was_main);

/* Its store runs: it answers the forks that would replace it. */
void main_line_answer(struct catalog *, struct timeline *);

/* Whether the main line's store, or a member of it, may run 0.5. */
bool main_line_runs_0_5(const struct catalog *);

/*
 * Whether it does, and may be alive.  0.5 answers no fork, so its silence means
 * nothing until it has missed its heartbeat.
 */
bool main_line_cannot_answer(const struct catalog *, int64_t now);

/*
 * Whether a later timeline has taken events, or undone some, in place of this
 * one.  A store that ends with this one is then older than the backup.
 */
enum err main_line_has_moved_on(struct repository *, const struct catalog *,
    const struct timeline *, bool *has);

/* Make a pending fork the main line.  now is in ticks. */
enum err main_line_take_over(
    struct repository *, struct catalog *, struct timeline *, int64_t now);

/*
 * A person's word.  All others with a claim become side lines.  It gives up no
 * commit: those that it has superseded are compared with the new main line.  A
 * fork that waits for a store on 0.5 takes over from that.
 */
enum err main_line_choose(
    struct repository *, struct catalog *, struct timeline *);

/*
 * In place of a timeline that has been dropped from the main line.  No id is
 * even.  Such a list applies to all, and stays: a store that left that timeline
 * before the erasure still has the events, also in its later snapshots.
 */
#define MAIN_LINE_FORMER 2

/*
 * Whether what a copy has shipped on a fork's parent is no part of the fork's
 * past.  After a mere takeover it is: the fork may be a disk that was rolled
 * back.
 */
bool main_line_has_parted(const struct catalog *, const struct timeline *fork);

/*
 * Remove the lists of erasures that a restore of a line ignores.  restored is
 * that timeline, or its ancestor with the moment.
 */
void main_line_select_erasures(struct catalog *, const struct timeline *line,
    const struct timeline *restored);

/* Whether the main line does without some of a timeline's erasures. */
bool main_line_ignores_erasures(const struct catalog *, uint64_t timeline);

/*
 * Remove all lists but those that the main line's store has to apply to itself,
 * since it was restored before they were shipped.  A twin inherits none: what
 * it has taken over may be a copy's, and an erasure cannot be undone.
 */
void main_line_select_inherited(struct catalog *, const struct timeline *own);

/*
 * Before a timeline is dropped: keep those of its lists that others need, and
 * tell its children what they share with its parent.
 */
void main_line_hand_on(struct catalog *, uint64_t timeline);

/* For people, as in "side".  NULL: it is not recorded. */
const char *main_line_name(enum timeline_state);

#endif
