/*
 * drill_timer - the drills of "backup_drill_hours".
 *
 * A drill runs in a child, since a process has only one store.  It gives way to
 * a purge and to commands that need the scratch folder, and is repeated later.
 * The job also removes the scratch stores of commands that were killed.
 */
#ifndef CLUSTER_AGENT_JOBS_DRILL_TIMER_H
#define CLUSTER_AGENT_JOBS_DRILL_TIMER_H

#include "lib/err.h"

struct background_job;
struct conf;
struct problems;

/* The job's argument is the agent.  A step lasts as long as its drill. */
enum err drill_timer_step(struct background_job *);

/* Add a problem if the last drill has failed, or one is overdue. */
void drill_timer_report(const struct conf *, struct problems *);

/* The child, `rill-agent --drill`.  Returns its exit status. */
int drill_timer_run_child(const struct conf *);

#endif
