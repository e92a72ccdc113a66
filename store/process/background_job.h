/*
 * background_job - a thread that repeats one step until it is stopped.
 *
 * The runner waits for the role that the job needs, pauses between steps, backs
 * off after a failure, logs it, and remembers it for the list of problems.
 * cluster-agent/jobs/table.c lists the agent's jobs.
 */
#ifndef STORE_PROCESS_BACKGROUND_JOB_H
#define STORE_PROCESS_BACKGROUND_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/err.h"
#include "lib/thread_loop.h"

#define JOB_WHY_SIZE 256

struct background_job;
struct role;

struct job_type {
	const char *name;    /* of the thread, and in the list of problems */
	int64_t period_ms;   /* 0: the step itself waits for work */
	bool begins_at_once; /* else after one period */
	bool needs_role;     /* master or replica */

	/*
	 * An error that only says that the node is busy, stopping, changing its
	 * role or taking no writes is no failure.
	 */
	enum err (*step)(struct background_job *);

	/* The rest may be left out. */
	const char *failure;  /* as in "cannot write a segment" */
	const char *topic;    /* of the log; NULL: the step logs its failures */
	const char *advice;   /* what mends a failure */
	int64_t max_pause_ms; /* back off up to this; 0: keep the period */
	/* Has the step in progress end soon, and any that begins after it. */
	void (*interrupt)(void *arg);
	void (*finish)(struct background_job *); /* last, on the job's thread */
	int64_t stop_ms; /* then a job that hangs is abandoned; 0: never */
};

struct job_failure {
	unsigned int count; /* in a row */
	int64_t since;      /* the first of those, in ticks */
	enum err error;
	char why[JOB_WHY_SIZE];
};

struct background_job {
	void *arg;
	int64_t role_ms; /* clock_mono_ms() when the node last had no role */

	/* A step may set these two.  They are reset before each one. */
	int64_t pause_ms; /* until the next step; the period */
	const char *why;  /* the cause of its error; NULL: err_text() */

	/* Private. */
	const struct job_type *type;
	struct role *role;
	void *state;
	struct loop loop; /* its mutex guards the failure */
	struct job_failure failure;
};

/*
 * All three must stay until the job is stopped.  The role may be NULL if the
 * job needs none.  Ends the process if there is no thread.
 */
struct background_job *background_job_start(
    const struct job_type *, void *arg, struct role *);

/* Wait for the job's end, and free it.  Does nothing if *job is NULL. */
void background_job_stop(struct background_job **job);

/* For a step: memory that is zero at first, and lasts as long as the job. */
void *background_job_state(struct background_job *, size_t size);

/* For a step: sleep for so long.  False: the job is being stopped. */
bool background_job_sleep(struct background_job *, int64_t ms);

/* Whether the job keeps failing, and how.  Any thread may ask. */
bool background_job_is_failing(struct background_job *, struct job_failure *);

#endif
