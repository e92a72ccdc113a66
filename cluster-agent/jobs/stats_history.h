/*
 * stats_history - the job that records the node's statistics in
 * store/process/stats/history.h.
 *
 * It makes no call on the environment, and so is in nobody's way.
 */
#ifndef CLUSTER_AGENT_JOBS_STATS_HISTORY_H
#define CLUSTER_AGENT_JOBS_STATS_HISTORY_H

#include "lib/err.h"

struct background_job;

/* The job's argument is the struct agent. */
enum err stats_history_step(struct background_job *);

#endif
