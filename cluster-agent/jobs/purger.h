/*
 * purger - removing from a node's files what its tables no longer hold.
 *
 * A purge is requested on the master, in a row that reaches every node
 * (store/bdb/tables/purge.h).  The master scavenges, sweeps the indexes, and
 * marks the request as ready.  Then each node does its own part, whenever it
 * sees that: it rewrites its segments, renews its small tables, its cache and
 * its transaction log (store_renewal.h), and drops its Raft log up to that
 * point.  The file `purged` names the last request for which it has done so.  A
 * node that is interrupted starts its part again.
 *
 * A scavenge skips what is damaged, and the nodes purge all the rest.  A row
 * records that, and no purge counts as complete until a later scavenge has
 * skipped nothing.  A node that fails at its work tells the others why.
 *
 * Stores that are set aside may have the only copy of acknowledged events.  A
 * node removes them, at the end of its part, only if an operator asked for
 * that.
 *
 * The scratch store of a drill is a copy too.  One that is in use or cannot be
 * removed keeps the node's part from being complete.
 *
 * It has no thread: the scavenger's does the work.  Unless a function says so,
 * only that thread calls it.
 *
 * Errors are those of txn_run_once(), reclaimer_run() and store_renewal_run(),
 * and ERR_UNAVAILABLE if the callback returned false.
 */
#ifndef CLUSTER_AGENT_JOBS_PURGER_H
#define CLUSTER_AGENT_JOBS_PURGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"

struct cluster;
struct json_t; /* jansson's */
struct purger;
struct scavenge;
struct store_renewal;

/* What they point to must stay.  The cluster is NULL for a node that is alone.
 */
struct purger *purger_new(const struct store_renewal *, struct cluster *);
void purger_free(struct purger **);

/* Asked between two steps; false: stop. */
typedef bool purger_proceed_f(void *arg);

/* For the master. */

/* What it reaches besides the nodes' stores. */
enum purger_reach {
	PURGER_KEEP_BACKUP, /* nothing, so that a scavenge can be undone */
	PURGER_KEEP_ASIDE,  /* the continuous backup */
	PURGER_REMOVE_ASIDE /* that, and the stores set aside by then */
};

/*
 * Request a purge of all that is hidden or erased by now.  If it replaces one
 * that is not ready yet, it also removes what that would have.  Any thread.
 */
enum err purger_request(struct purger *, enum purger_reach);

/* Take back the request that is not ready yet, if it is this one. */
enum err purger_withdraw(struct purger *, int64_t request);

/* The request that waits for a scavenge; 0: none, or it cannot be read. */
int64_t purger_waiting(struct purger *);

/* Whether "purge_hours" have passed since the last request. */
bool purger_is_due(struct purger *);

/*
 * Whether a purge has skipped something that a scavenge may get past now: the
 * node has become master, or a segment has been mended.  It says so once.
 */
bool purger_wants_scavenge(struct purger *, bool is_master);

/*
 * Any scavenge has come to its end.  If it has removed what a purge had
 * skipped, this requests another.
 */
enum err purger_note_scavenge(struct purger *, const struct scavenge *);

/*
 * A scavenge that began after the request is over: sweep the partitions, and
 * let the nodes begin.
 */
enum err purger_prepare(
    struct purger *, int64_t request, purger_proceed_f *, void *arg);

/* For every node. */

/*
 * The work for a request has ended with this; 0 means the one that is ready.
 * Unless it was only interrupted, that is logged, and shown in reports.
 */
void purger_note_failure(struct purger *, int64_t request, enum err);

/* Whether such a failure still keeps this node from purging, and why. */
bool purger_is_blocked(struct purger *, char *why, size_t size);

/* False for a minute after a failure, until a request or a mending comes. */
bool purger_may_try(struct purger *);

/*
 * Do this node's part, unless it is done or may not be tried.  That waits for a
 * running backup, and in a cluster for the master.  To be called every second
 * or so: the master also helps the others to drop their logs.  If the bucket is
 * slow to take the journal, this returns ERR_OK, and a later call ends the
 * part.
 */
enum err purger_run(struct purger *, purger_proceed_f *, void *arg);

/*
 * How far the last request has come: see "purge" in commands.h.  The caller
 * drops *out.  Any thread.
 */
enum err purger_report(struct purger *, struct json_t **out);

#endif
