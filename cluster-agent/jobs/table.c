#include "config.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/continuous_backup/continuous.h"
#include "cluster-agent/continuous_backup/shipper.h"
#include "cluster-agent/continuous_backup/stranded.h"
#include "cluster-agent/continuous_backup/uploader.h"
#include "cluster-agent/jobs/backup_archivist.h"
#include "cluster-agent/jobs/drill_timer.h"
#include "cluster-agent/jobs/group_history.h"
#include "cluster-agent/jobs/group_timer.h"
#include "cluster-agent/jobs/problem_watch.h"
#include "cluster-agent/jobs/reclaimer.h"
#include "cluster-agent/jobs/resealer.h"
#include "cluster-agent/jobs/scavenge_timer.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/jobs/segment_checker.h"
#include "cluster-agent/jobs/stats_history.h"
#include "cluster-agent/jobs/switch_service.h"
#include "cluster-agent/jobs/table.h"
#include "lib/alloc.h"
#include "lib/array_size.h"
#include "lib/mutex.h"
#include "store/maintenance/checkpoint_keeper.h"
#include "store/problems/problems.h"
#include "store/process/background_job.h"

/* A job's argument: the whole agent, or a part that it cannot run without. */
#define WHOLE_AGENT SIZE_MAX
#define PART(name)  offsetof(struct agent, name)

/* A job comes after those that it needs in order to finish. */
static const struct job_row {
	size_t arg;
	struct job_type type;
} rows[] = {
    {PART(keeper), {.name = "checkpoint",
		       .period_ms = KEEPER_PERIOD_MS,
		       .step = keeper_checkpoint_step,
		       .failure = "checkpoint",
		       .topic = "keeper",
		       .max_pause_ms = 1000}},
    /* A log file may be full before a checkpoint is over. */
    {PART(keeper), {.name = "prepare-log",
		       .period_ms = KEEPER_PERIOD_MS,
		       .step = keeper_prepare_step}},
    {WHOLE_AGENT, {.name = "stats-history",
		      .period_ms = 10000,
		      .begins_at_once = true,
		      .step = stats_history_step,
		      .failure = "cannot write the history",
		      .topic = "history"}},
    {PART(archivist), {.name = "folder-backup",
			  .step = archivist_step,
			  .interrupt = archivist_interrupt,
			  .finish = archivist_finish,
			  .stop_ms = 2000}},
    /* At once, because the agent restarts whenever a worker dies. */
    {WHOLE_AGENT,
	{.name = "group-sweep",
	    .period_ms = 1000,
	    .begins_at_once = true,
	    .needs_role = true,
	    .step = group_timer_step,
	    .failure = "cannot release the messages of consumers that are gone",
	    .topic = "groups"}},
    {PART(checker), {.name = "check-segments",
			.period_ms = 1000,
			.step = segment_checker_step}},
    {PART(reclaimer), {.name = "segments",
			  .period_ms = 200,
			  .step = reclaimer_step,
			  .failure = "cannot write a segment",
			  .topic = "segments",
			  .max_pause_ms = 10000,
			  .interrupt = reclaimer_interrupt}},
    {PART(scavenger),
	{.name = "scavenge",
	    .step = scavenger_step,
	    .failure = "cannot finish a scavenge, a purge or an index",
	    .advice = "Remove the cause, and run `rillctl scavenge`.",
	    .interrupt = scavenger_interrupt}},
    {WHOLE_AGENT, {.name = "scavenge-timer",
		      .period_ms = 1000,
		      .step = scavenge_timer_step,
		      .failure = "the schedule is held up",
		      .topic = "scavenge"}},
    {PART(group_history), {.name = "group-history",
			      .period_ms = GROUP_HISTORY_STEP_MS,
			      .step = group_history_step,
			      .failure = "cannot read the consumer groups",
			      .topic = "history"}},
    {PART(backup), {.name = "backup-upload",
		       .period_ms = BACKUP_POLL_MS,
		       .step = uploader_step,
		       .interrupt = continuous_backup_interrupt,
		       .finish = uploader_finish,
		       .stop_ms = BACKUP_STOP_MS}},
    {PART(backup), {.name = "backup-ship",
		       .period_ms = BACKUP_POLL_MS,
		       .step = shipper_step,
		       .interrupt = continuous_backup_interrupt,
		       .finish = shipper_finish,
		       .stop_ms = BACKUP_STOP_MS}},
    {PART(backup), {.name = "backup-status",
		       .period_ms = 250,
		       .begins_at_once = true,
		       .step = continuous_backup_status_step}},
    {PART(cluster), {.name = "members",
			.period_ms = 500,
			.step = cluster_members_step,
			.failure = "cannot record the members' releases",
			.topic = "cluster"}},
    {WHOLE_AGENT, {.name = "stranded-stubs",
		      .period_ms = 10000,
		      .begins_at_once = true,
		      .step = stranded_step,
		      .failure = "cannot count the offloaded events",
		      .topic = "backup"}},
    {WHOLE_AGENT,
	{.name = "drill",
	    .period_ms = 1000,
	    .begins_at_once = true,
	    .step = drill_timer_step,
	    .failure = "cannot remove a scratch store",
	    .topic = "drill",
	    .advice =
		"Remove what the cause names. No purge completes until then."}},
    /* At once, because the cluster's secret may be replaced at any time. */
    {WHOLE_AGENT, {.name = "connector-keys",
		      .period_ms = 1000,
		      .begins_at_once = true,
		      .step = resealer_step,
		      .failure = "cannot keep the connectors' secrets readable",
		      .topic = "connector"}},
    {WHOLE_AGENT, {.name = "switch",
		      .period_ms = SWITCH_SERVICE_PERIOD_MS,
		      .begins_at_once = true,
		      .needs_role = true,
		      .step = switch_service_step,
		      .failure = "cannot follow or mirror the other server",
		      .topic = "switch",
		      .max_pause_ms = 10000}},
    {PART(problem_watch),
	{.name = "problems", .period_ms = 10000, .step = problem_watch_step}},
};

struct job_table {
	struct mutex mutex; /* a job may ask while later ones start */
	struct background_job *running[ARRAY_SIZE(rows)];
};

static void *
find_arg(struct agent *agent, const struct job_row *row)
{
	void *part = agent;

	if (row->arg != WHOLE_AGENT)
		memcpy(&part, (char *)agent + row->arg, sizeof(part));
	return part;
}

void
job_table_start(struct agent *agent)
{
	struct job_table *t = xcalloc(1, sizeof(*t));
	void *arg;
	size_t i;

	assert(agent->jobs == NULL);
	agent->jobs = t;
	mutex_init(&t->mutex);
	mutex_lock(&t->mutex);
	for (i = 0; i < ARRAY_SIZE(rows); i++)
		if ((arg = find_arg(agent, &rows[i])) != NULL)
			t->running[i] = background_job_start(
			    &rows[i].type, arg, agent->role);
	mutex_unlock(&t->mutex);
}

void
job_table_stop(struct agent *agent)
{
	struct job_table *t = agent->jobs;
	struct background_job *job;
	size_t i = ARRAY_SIZE(rows);

	while (i-- > 0) {
		job = t->running[i];
		mutex_lock(&t->mutex);
		t->running[i] = NULL;
		mutex_unlock(&t->mutex);
		background_job_stop(&job);
	}
	mutex_fini(&t->mutex);
	free(t);
	agent->jobs = NULL;
}

void
job_table_report(const struct agent *agent, struct problems *list)
{
	struct job_table *t = agent->jobs;
	struct job_failure f;
	size_t i;

	mutex_lock(&t->mutex);
	for (i = 0; i < ARRAY_SIZE(rows); i++)
		if (t->running[i] != NULL &&
		    background_job_is_failing(t->running[i], &f))
			problems_add(
			    list, &(struct problem){.kind = PROBLEM_JOB_FAILING,
				      .name = slice_str(rows[i].type.name),
				      .since = f.since,
				      .cause = slice_str(f.why),
				      .advice = rows[i].type.advice});
	mutex_unlock(&t->mutex);
}

const struct job_type *
job_table_find(const char *name)
{
	size_t i = 0;

	while (strcmp(rows[i].type.name, name) != 0)
		i++;
	return &rows[i].type;
}
