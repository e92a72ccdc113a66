/*
 * group_timer - the job that runs store/process/group_sweep.h.
 */
#ifndef CLUSTER_AGENT_JOBS_GROUP_TIMER_H
#define CLUSTER_AGENT_JOBS_GROUP_TIMER_H

#include "lib/err.h"

struct background_job;

/* The job's argument is the struct agent. */
enum err group_timer_step(struct background_job *);

#endif
