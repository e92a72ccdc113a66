/*
 * standing_problems - what a person must know when stores share a backup.
 */
#ifndef CLUSTER_AGENT_CONTINUOUS_BACKUP_STANDING_PROBLEMS_H
#define CLUSTER_AGENT_CONTINUOUS_BACKUP_STANDING_PROBLEMS_H

struct problems;
struct standing;

void standing_problems_add(struct problems *, const struct standing *);

#endif
