/*
 * agent - the parts of a running agent, for its jobs and its commands.
 */
#ifndef CLUSTER_AGENT_AGENT_H
#define CLUSTER_AGENT_AGENT_H

#include <stdatomic.h>

/* recovery_custodian.c owns the parts, which outlive jobs and commands. */
struct agent {
	const struct conf *conf;
	struct env *env;
	struct store *store;
	struct role *role;
	struct tally *tally;
	struct cluster *cluster;          /* NULL: the node is alone */
	struct continuous_backup *backup; /* NULL: there is none */
	struct start_gate *start_gate;    /* likewise */
	struct keeper *keeper;
	struct segment_checker *checker;
	struct reclaimer *reclaimer;
	struct purger *purger;
	struct scavenger *scavenger;
	struct archivist *archivist;
	struct group_history *group_history;
	struct problem_watch *problem_watch;
	struct job_table *jobs;

	/* Commands that are in progress. */
	atomic_uint holders;
	atomic_uint waiters;            /* for a pass, on behalf of replicas */
	atomic_uint membership_changes; /* that have not been answered yet */
};

#endif
