/*
 * scavenge_timer - the thread that starts and pauses scavenges by the schedule
 * of store/maintenance/scavenge_schedule.h.
 *
 * It acts only on the master, which continues a cycle that it finds unfinished.
 */
#ifndef CLUSTER_AGENT_JOBS_SCAVENGE_TIMER_H
#define CLUSTER_AGENT_JOBS_SCAVENGE_TIMER_H

struct env;
struct scavenge_timer;
struct scavenger;
struct store;

/* All must stay until it is stopped. */
struct scavenge_timer *scavenge_timer_start(
    struct scavenger *, struct env *, struct store *);
void scavenge_timer_stop(struct scavenge_timer **);

#endif
