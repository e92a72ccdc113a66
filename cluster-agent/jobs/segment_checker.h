/*
 * segment_checker - finds damage in closed segments, and has it mended.
 *
 * Its job reads all segments slowly: after a start, and then once a day.  It
 * checks one at once if a reader has failed on it, or if it was damaged and its
 * file has changed.  In the data folder, `checked` says how far an unfinished
 * round has come.  `damaged` lists the damaged segments, and exists only while
 * there are any: see store/problems/problems.h.
 */
#ifndef CLUSTER_AGENT_JOBS_SEGMENT_CHECKER_H
#define CLUSTER_AGENT_JOBS_SEGMENT_CHECKER_H

#include <stdbool.h>

#include "lib/err.h"

struct background_job;
struct cluster;
struct env;
struct segment_checker;

/* The cluster is NULL for a lone node.  Both must stay. */
struct segment_checker *segment_checker_new(struct env *, struct cluster *);

/* The job's argument is the checker. */
enum err segment_checker_step(struct background_job *);

/*
 * Mend the damaged segments whose turn it is (store/maintenance/mend.h), while
 * nobody else writes segments.  proceed is asked often; false: stop.  Outcomes
 * are logged, and a failure is tried again later.  False: there was none.
 */
bool segment_checker_mend(
    struct segment_checker *, bool (*proceed)(void *arg), void *arg);

/* How often a damaged one was found sound again, by whoever.  Any thread. */
unsigned int segment_checker_count_mended(struct segment_checker *);

/* Nobody may be mending.  Does nothing if *checker is NULL. */
void segment_checker_free(struct segment_checker **checker);

#endif
