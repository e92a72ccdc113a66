/*
 * table - the agent's background jobs.
 *
 * To add one, write its step, and give it a row in table.c.
 * store/process/background_job.h explains the members of a row.
 */
#ifndef CLUSTER_AGENT_JOBS_TABLE_H
#define CLUSTER_AGENT_JOBS_TABLE_H

struct agent;
struct job_type;
struct problems;

/* Start the jobs whose parts the agent has, and set agent->jobs. */
void job_table_start(struct agent *);

/* Stop them in reverse order.  No command may be in progress. */
void job_table_stop(struct agent *);

/* Add a problem for each job that keeps failing.  Any thread may call this. */
void job_table_report(const struct agent *, struct problems *);

/* For tests: the row with this name, which must exist. */
const struct job_type *job_table_find(const char *name);

#endif
