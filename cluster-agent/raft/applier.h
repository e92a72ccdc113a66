/*
 * applier - writes the committed entries of the Raft log to the tables.
 *
 * On a replica that is all of them.  On the master, writers commit their own
 * entries, and the applier only those that a writer has given up.  Each of its
 * transactions begins by reading what the tables hold, under the counters'
 * lock, so nothing is applied twice.
 */
#ifndef CLUSTER_AGENT_RAFT_APPLIER_H
#define CLUSTER_AGENT_RAFT_APPLIER_H

#include <stdint.h>

#include "lib/err.h"

struct cluster_node;
struct env;
struct raft_log;

/*
 * The body of a thread, whose arg is a struct cluster_node with a consensus. It
 * ends when that halts, or sets has_failed.
 */
void *applier_run(void *node);

/* Apply a log up to last, committed or not, while no consensus runs. */
enum err applier_replay(struct env *, struct raft_log *, uint64_t last);

#endif
