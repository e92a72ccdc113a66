#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "lib/alloc.h"
#include "lib/backoff.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/process/background_job.h"
#include "store/process/role.h"

#define NO_ROLE_MS     50 /* between two looks at the role */
#define FIRST_RETRY_MS 1000

static bool
is_failure(enum err e)
{
	return e != ERR_OK && e != ERR_BUSY && e != ERR_BEHIND &&
	       e != ERR_DEADLOCK && e != ERR_WRONG_VERSION &&
	       e != ERR_UNAVAILABLE && e != ERR_RECOVERY &&
	       e != ERR_NO_MASTER && e != ERR_NOT_MASTER &&
	       e != ERR_NOT_ACKED && e != ERR_READ_ONLY;
}

static void
record_outcome(struct background_job *job, enum err e)
{
	const struct job_type *type = job->type;
	struct job_failure f = {.count = 0};

	if (is_failure(e)) {
		assert(type->failure != NULL);
		f = job->failure; /* only this thread changes it */
		if (f.count++ == 0)
			f.since = clock_now_ticks();
		snprintf(f.why, sizeof(f.why), "%s: %s", type->failure,
		    job->why != NULL ? job->why : err_text(e));
		if (type->topic != NULL && e != f.error)
			log_warn(type->topic, "%s", f.why);
		f.error = e;
	}
	if (f.count > 0 && type->max_pause_ms > 0)
		job->pause_ms = backoff_ms(f.count,
		    MAX(type->period_ms, FIRST_RETRY_MS), type->max_pause_ms);
	mutex_lock(&job->loop.mutex);
	job->failure = f;
	mutex_unlock(&job->loop.mutex);
}

static bool
lacks_role(const struct background_job *job)
{
	struct role_view view;

	if (!job->type->needs_role)
		return false;
	role_look(job->role, &view);
	return view.kind == ROLE_NONE;
}

static void *
run_steps(void *arg)
{
	struct background_job *job = arg;
	const struct job_type *type = job->type;

	job->pause_ms = type->begins_at_once ? 0 : type->period_ms;
	while (loop_sleep(&job->loop, job->pause_ms)) {
		job->why = NULL;
		if (lacks_role(job)) {
			job->role_ms = clock_mono_ms();
			job->pause_ms = NO_ROLE_MS;
			record_outcome(job, ERR_OK);
		} else {
			job->pause_ms = type->period_ms;
			record_outcome(job, type->step(job));
		}
	}
	if (type->finish != NULL)
		type->finish(job);
	return NULL;
}

struct background_job *
background_job_start(const struct job_type *type, void *arg, struct role *role)
{
	struct background_job *job = xmalloc(sizeof(*job));

	assert(!type->needs_role || role != NULL);
	assert(type->period_ms > 0 || type->interrupt != NULL);
	*job = (struct background_job){
	    .arg = arg, .role_ms = clock_mono_ms(), .type = type, .role = role};
	loop_start(&job->loop, run_steps, job, type->name);
	return job;
}

void
background_job_stop(struct background_job **jobp)
{
	struct background_job *job = *jobp;

	if (job == NULL)
		return;
	*jobp = NULL;
	if (job->type->interrupt != NULL)
		job->type->interrupt(job->arg);
	if (job->type->stop_ms == 0)
		loop_stop(&job->loop);
	else if (!loop_stop_within(&job->loop, job->type->stop_ms))
		return; /* its thread still uses the memory */
	free(job->state);
	free(job);
}

void *
background_job_state(struct background_job *job, size_t size)
{
	if (job->state == NULL)
		job->state = xcalloc(1, size);
	return job->state;
}

bool
background_job_sleep(struct background_job *job, int64_t ms)
{
	bool is_stopping;

	if (ms > 0)
		return loop_sleep(&job->loop, ms);
	mutex_lock(&job->loop.mutex);
	is_stopping = job->loop.stopping;
	mutex_unlock(&job->loop.mutex);
	return !is_stopping;
}

bool
background_job_is_failing(struct background_job *job, struct job_failure *f)
{
	mutex_lock(&job->loop.mutex);
	*f = job->failure;
	mutex_unlock(&job->loop.mutex);
	return f->count > 1;
}
