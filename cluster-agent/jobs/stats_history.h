/*
 * stats_history - records the node's statistics, every 10 seconds, in
 * store/process/stats/history.
 *
 * Its thread makes no call on the environment, and so is in nobody's way.
 */
#ifndef CLUSTER_AGENT_JOBS_STATS_HISTORY_H
#define CLUSTER_AGENT_JOBS_STATS_HISTORY_H

struct stats_history;
struct role;
struct tally;

/* All must stay.  NULL: it cannot open its file, which is logged. */
struct stats_history *stats_history_start(
    const char *dir, struct tally *, struct role *);

/* Accepts NULL inside. */
void stats_history_stop(struct stats_history **);

#endif
