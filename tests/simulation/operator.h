/*
 * operator - what people do to a cluster, at any moment and without waiting.
 *
 * The functions that take a node are faults: see faults.c.  The node is live,
 * and stays down for the duration.  False: nothing was done.
 */
#ifndef TESTS_SIMULATION_OPERATOR_H
#define TESTS_SIMULATION_OPERATOR_H

#include "tests/simulation/node/node.h"

/* Start the first nodes: empty, or with the store of a node that ran alone. */
void operator_install(void);

/* Take snapshots of the live nodes' disks, which also serve as backups. */
void operator_take_snapshots(void);

/* Whether a node was ever added, removed, moved or cloned. */
bool operator_has_changed_nodes(void);

bool operator_roll_back(struct node *, int64_t duration);
bool operator_roll_back_several(struct node *, int64_t duration);
bool operator_wipe(struct node *, int64_t duration);

/* Give the node a copy of another node's disk. */
bool operator_clone(struct node *, int64_t duration);

/* Restore a backup on the node, and sometimes empty all others. */
bool operator_restore(struct node *, int64_t duration);

bool operator_add(struct node *, int64_t duration);
bool operator_remove(struct node *, int64_t duration);
bool operator_replace(struct node *, int64_t duration);
bool operator_move(struct node *, int64_t duration);

/* Lend the node's address to a cluster of one, new or restored from a backup.
 */
bool operator_run_drill(struct node *, int64_t duration);

bool operator_rebuild(struct node *, int64_t duration);
bool operator_step_down(struct node *, int64_t duration);
bool operator_purge(struct node *, int64_t duration);

#endif
