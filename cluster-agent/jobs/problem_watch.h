/*
 * problem_watch - makes the node's list of problems
 * (store/problems/problems.h), and remembers since when it has had each.
 *
 * The list is made anew for whoever asks, so it is never out of date.  The job
 * makes it too, so that a problem's beginning is known even if nobody asks.
 */
#ifndef CLUSTER_AGENT_JOBS_PROBLEM_WATCH_H
#define CLUSTER_AGENT_JOBS_PROBLEM_WATCH_H

#include "lib/err.h"

struct agent;
struct background_job;
struct json_t; /* jansson's */
struct problem_watch;

/* The agent must stay. */
struct problem_watch *problem_watch_new(const struct agent *);
void problem_watch_free(struct problem_watch **);

/*
 * The items of a list that was begun after this call, in an array that the
 * caller drops.  Any thread may call it; callers at one time share the work.
 */
struct json_t *problem_watch_list(struct problem_watch *);

/* The job's argument is the watch. */
enum err problem_watch_step(struct background_job *);

#endif
