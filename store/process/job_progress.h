/*
 * job_progress - how far a node's long jobs are, for rillctl, /metrics and the
 * web UI.
 *
 * A file in the data folder has a slot for each kind of job.  Whichever process
 * runs the job locks that slot, so a job that was killed is not listed.  None
 * of this needs the store, and none of it can fail a job: one that cannot write
 * its slot is simply not shown.
 */
#ifndef STORE_PROCESS_JOB_PROGRESS_H
#define STORE_PROCESS_JOB_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

/* In the order of the slots.  www/web/js/node/jobs.js uses the names. */
enum job_kind {
	JOB_MOVE,
	JOB_COPY,
	JOB_SCAVENGE,
	JOB_PURGE,
	JOB_VERIFY,
	JOB_BACKUP,
	JOB_INDEX,
	JOB_CONVERT,
	JOB_KINDS
};

/* For one thread at a time. */
struct job_progress;

/*
 * List a job in a node's data folder until job_progress_end().  Of two jobs of
 * one kind, the second is shown once the first has ended.  Never returns NULL.
 */
struct job_progress *job_progress_begin(const char *dir, enum job_kind);

/*
 * Any unit will do that advances evenly in time; a total of 0 is ignored.  Most
 * calls only read the clock.  Accepts NULL.
 */
void job_progress_update(struct job_progress *, uint64_t done, uint64_t total);

/* Accepts NULL inside. */
void job_progress_end(struct job_progress **);

struct job_status {
	bool is_running;
	double ratio;         /* done, from 0 to 1 */
	int64_t seconds_left; /* or TIME_LEFT_UNKNOWN */
};

struct job_status job_progress_read(const char *dir, enum job_kind);

/* The label in /metrics, such as "scavenge". */
const char *job_progress_name(enum job_kind);

#endif
