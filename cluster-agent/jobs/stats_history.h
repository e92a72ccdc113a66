/*
 * stats_history - notes how the node does, every 10 seconds, in
 * store/process/stats/history.
 *
 * Its thread makes no call on the environment, and so is in nobody's way.
 */
#ifndef CLUSTER_AGENT_JOBS_STATS_HISTORY_H
#define CLUSTER_AGENT_JOBS_STATS_HISTORY_H

struct chronicler;
struct role;
struct tally;

/* All must stay.  NULL: it cannot open its file, as the log tells. */
struct chronicler *chronicler_start(
    const char *dir, struct tally *, struct role *);

/* Accepts NULL inside. */
void chronicler_stop(struct chronicler **);

#endif
