/*
 * scavenge_timer - the job that starts and pauses scavenges by the schedule of
 * store/maintenance/scavenge_schedule.h, unless "auto_scavenge" is off.
 *
 * It acts only on the master, which continues a cycle that it finds unfinished.
 */
#ifndef CLUSTER_AGENT_JOBS_SCAVENGE_TIMER_H
#define CLUSTER_AGENT_JOBS_SCAVENGE_TIMER_H

#include "lib/err.h"

struct background_job;

/* The job's argument is the struct agent. */
enum err scavenge_timer_step(struct background_job *);

#endif
