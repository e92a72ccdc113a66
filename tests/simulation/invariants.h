/*
 * invariants - what must hold in every run.  One that is broken ends the run.
 *
 * Some hold whatever happens.  The others name their excuse: see observer.h.
 * Sections are those of Diego Ongaro's dissertation, "Consensus: Bridging
 * Theory and Practice".  The product's own assertions are checked as well, and
 * recovery.h checks that the cluster makes progress.
 */
#ifndef TESTS_SIMULATION_INVARIANTS_H
#define TESTS_SIMULATION_INVARIANTS_H

#include "tests/simulation/observer.h"

/*
 * Always: no store mixes two histories, or applies a write twice or out of
 * order (State Machine Safety, 3.6.3).
 */
void invariants_check_write(const struct write *head, const struct write *next);

/*
 * Always: the events that a node had applied are still in its store when it
 * starts again, or in one that was set aside.
 */
void invariants_check_start(const struct node *);

/*
 * Always: a member that restarts on its disk, damaged or not, keeps its id only
 * with its term, its vote and all entries that it had flushed (3.8).
 */
void invariants_check_memory(
    const struct consensus *, const struct persistent_state *flushed);

/* Always: a node is never a member of somebody else's cluster. */
void invariants_check_member(const struct node *);

/*
 * After each step of a node.  Always: a replica that serves has the history of
 * the master that it names and hears (Log Matching, 3.5).
 *
 * Unless a disk went back in time: one node at a time has the lease (6.4.1),
 * and it has every acknowledged write (Leader Completeness, 3.6).
 */
void invariants_check_step(const struct node *);

/* Unless a disk went back in time: a term has one leader (Election
 * Safety, 3.4). */
void invariants_check_election(const struct raft_group *, uint64_t term);

/* Likewise: all acknowledged writes are in one history (3.6.2). */
void invariants_check_acknowledged(
    const struct raft_group *, const struct write *);

/* Unless by command: an empty node that has heard of data founds no cluster. */
void invariants_check_founder(const struct node *);

/* Unless by command: a used cluster with a master does not dissolve. */
void invariants_check_halt(const struct node *);

/*
 * Unless by command, or a disk went back in time: a cluster that is whole again
 * has every acknowledged write that is on any of its disks.  So empty nodes
 * never outvote data silently.
 */
void invariants_check_whole(const struct node *master);

#endif
