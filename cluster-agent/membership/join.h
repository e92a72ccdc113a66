/*
 * join - how a node's files become those of a member, and cease to be.
 *
 * Three things must fit together: the tables' rows (cluster_row.h), the Raft
 * log, and the node's state.  The state is written last, so that after a crash
 * in between the node is no member, and begins again.  Where the three do not
 * fit, it takes a new id: it may have lost something that it had promised.
 *
 * One thread calls these functions, and no consensus runs meanwhile.  Errors
 * are those of transactions and files.
 */
#ifndef CLUSTER_AGENT_MEMBERSHIP_JOIN_H
#define CLUSTER_AGENT_MEMBERSHIP_JOIN_H

#include <stdbool.h>

#include "cluster-agent/membership/cluster_row.h"
#include "cluster-agent/raft/term_and_vote.h"
#include "store/bdb/env_copy.h"
#include "store/bdb/tables/provenance.h"

struct raft_log;

/* In place of a cluster's id: the node has heard that some node has events. */
#define JOIN_ANY_DATA 1

struct join {
	const char *dir; /* the data folder */
	const char *listen;
	struct env *env;
	bool skips_flushes; /* so a power cut may take the end of the log */
	uint64_t replaces;  /* for a rebuild: the cluster that must give way */
	bool is_rebuilding; /* by command, until join_bootstrap() */

	char *folder; /* Raft's */
	struct term_and_vote state;
	struct raft_log *log; /* NULL unless the node is a member */
	struct cluster_row row;
	Pb__StoreVersion store; /* see join_describe_store() */
	char store_id[ENV_ID_SIZE];
	struct provenance
	    provenance; /* all zero unless it is true of `store` */
};

/*
 * Fill in the rest from the files; was_copied: the tables are a new copy.  A
 * node that was leaving its cluster finishes that, but does not yet rebuild it.
 */
enum err join_open(struct join *, bool was_copied);

/*
 * Bring `store` up to date with `row`.  A restored store that has never served
 * is described as it was before its jump.  A consensus may be running.
 */
enum err join_describe_store(struct join *);

/* Whether it knows its cluster, and so must not bootstrap one. */
static inline bool
join_was_member(const struct join *j)
{
	return j->state.cluster > JOIN_ANY_DATA;
}

/* Whether its store was restored to the end of a backup, and has not served. */
static inline bool
join_is_restored(const struct join *j)
{
	return j->provenance.position != 0 &&
	       j->store.kind == PB__STORE_VERSION__KIND__LONE;
}

/* Whether that cluster is this store's own, founded anew on its backup. */
static inline bool
join_is_outgrown(const struct join *j, const Pb__Cluster *c)
{
	return j->row.cluster != NULL && c->replaces == j->row.cluster->id &&
	       !c->is_rebuilt && !j->is_rebuilding;
}

/* Become the only member of a new cluster; voters_needed 0: it is rebuilt. */
enum err join_bootstrap(struct join *, unsigned int voters_needed);

/* Whether to fetch a copy of the cluster's store before joining it. */
bool join_needs_copy(const struct join *, const Pb__Cluster *);

/* Record that the node belongs to a cluster, so that it bootstraps none. */
enum err join_expect(struct join *, const Pb__Cluster *);

/* Record that there are events, so that it bootstraps no empty cluster. */
enum err join_await_data(struct join *);

/*
 * Remove a former member's log, before its tables become those of a cluster.
 * A log with writes that neither may have is set aside.
 */
enum err join_drop_log(struct join *, uint64_t cluster);

/* Become a member of a cluster whose store the node has. */
enum err join_cluster(struct join *, const Pb__Cluster *);

/* Be a new node that waits for the same cluster; no consensus has run yet. */
enum err join_start_over(struct join *);

/* These take effect when the agent has restarted. */

/* Give up a cluster that has never taken a write. */
enum err join_give_up(struct join *, bool awaits_data);

/*
 * Have the store set aside, with all that the log has.  If the node is still
 * giving way after the restart, call this again.
 */
enum err join_give_way(struct join *);
bool join_is_giving_way(const struct join *);

/* Leave the cluster with all that the log has. */
enum err join_depart(struct join *, Pb__Cluster__Departure);

/* The same at once, for a node that is to run alone; its Raft folder goes. */
enum err join_run_alone(const char *dir, struct env *);

#endif
