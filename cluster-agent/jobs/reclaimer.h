/*
 * reclaimer - the agent's job for segments: it closes the open one when that
 * is full, and rewrites those with enough garbage once removals have stopped
 * coming, or as soon as the disk is short of room for more of them.  Each node
 * does so for itself: see store/maintenance/reclaim.h.
 * It also mends what segment_checker.h finds.
 *
 * RILL_SEGMENT_BYTES in the environment sets the size of a full segment.  It is
 * for tests, which want segments to be closed all the time.
 */
#ifndef CLUSTER_AGENT_JOBS_RECLAIMER_H
#define CLUSTER_AGENT_JOBS_RECLAIMER_H

#include <stdbool.h>
#include <stdint.h>

#include "store/maintenance/reclaim.h"

struct background_job;
struct env;
struct keeper;
struct reclaimer;
struct segment_checker;

/* What RILL_SEGMENT_BYTES says; 0: nothing. */
uint64_t reclaimer_segment_bytes(void);

/* All must stay until it is freed.  The keeper may be NULL. */
struct reclaimer *reclaimer_new(
    struct env *, struct keeper *, struct segment_checker *);

/* Nobody may be in reclaimer_run().  Does nothing if *reclaimer is NULL. */
void reclaimer_free(struct reclaimer **reclaimer);

/* For the job, whose argument is the reclaimer. */
enum err reclaimer_step(struct background_job *);
void reclaimer_interrupt(void *reclaimer);

/*
 * Reclaim in the caller's thread, once the reclaimer's own has made way, and
 * delete the files that were replaced unless a backup holds them.  proceed may
 * be NULL.  ERR_CORRUPT: a segment with removals is damaged, and the log says
 * where; the others were rewritten.  Else as reclaim_run().  If the disk lacks
 * room, the log is renewed.
 */
enum err reclaimer_run(struct reclaimer *, enum reclaim_scope,
    bool (*proceed)(void *arg), void *arg);

/*
 * For whoever removes rows, between transactions.  Each removal takes room
 * until its segment is rewritten.  So if room is short, this rewrites them now,
 * or renews the log.  What fails here fails again in the caller's own work.
 */
void reclaimer_keep_room(
    struct reclaimer *, bool (*proceed)(void *), void *arg);

/*
 * A position of the first damaged segment that the last RECLAIM_EVERYTHING has
 * left; UINT64_MAX: it left none.  Any thread.
 */
uint64_t reclaimer_damaged_at(struct reclaimer *);

/* As segment_checker_count_mended(). */
unsigned int reclaimer_count_mended(struct reclaimer *);

/* For a proceed: how far the run is, from 0 to 1. */
double reclaimer_ratio(struct reclaimer *);

/*
 * Delete the files that were replaced, and then call a function while no
 * segment is being written.  ERR_TAKEN: a backup or a copy of the store holds
 * the files. The errors of stray_segments_sweep(), or the function's result.
 */
enum err reclaimer_pause(
    struct reclaimer *, enum err (*meanwhile)(void *arg), void *arg);

#endif
