/*
 * coordinator - the thread that decides what this node does in its cluster.
 *
 * Several times a second it sends this node's status to the others, refreshes
 * its view of theirs, and acts on it: it bootstraps or joins a cluster, fetches
 * a copy of the store, lets the workers in, writes the file `master`, and on
 * the leader changes the members.  None of that is on the path of a write or an
 * election.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_COORDINATOR_H
#define CLUSTER_AGENT_MEMBERSHIP_COORDINATOR_H

#include "lib/err.h"

struct cluster_node;
struct cluster_options;
struct coordinator;

/*
 * Read the node's files, and announce it for the first time.  It is never
 * freed.  Errors are logged.
 */
enum err coordinator_new(struct coordinator **, struct cluster_node *,
    const struct cluster_options *);

/* After a fatal error, or to have the store replaced, it sets has_failed. */
void coordinator_start(struct coordinator *);
void coordinator_stop(struct coordinator *);

#endif
