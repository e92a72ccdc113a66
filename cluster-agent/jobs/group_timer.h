/*
 * group_timer - the agent's thread that runs store/process/group_sweep.h.
 *
 * It does so at once, because an agent restarts whenever a worker dies, and
 * then every second.
 */
#ifndef CLUSTER_AGENT_JOBS_GROUP_TIMER_H
#define CLUSTER_AGENT_JOBS_GROUP_TIMER_H

struct cluster;
struct group_timer;
struct store;

/* All three are borrowed.  The cluster is NULL on a lone node. */
struct group_timer *group_timer_start(
    struct store *, const char *dir, struct cluster *);
void group_timer_stop(struct group_timer **);

#endif
