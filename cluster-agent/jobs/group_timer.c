#include "config.h"

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/jobs/group_timer.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/process/background_job.h"
#include "store/process/group_sweep.h"

/* A node that is silent for so long is lost.  An agent restarts faster. */
#define LOST_MS 3000

/* If this node was the one that was cut off, it has not heard anybody. */
static bool
is_lost(void *arg, uint64_t node)
{
	const struct background_job *job = arg;
	const struct agent *agent = job->arg;

	return clock_mono_ms() - job->role_ms > LOST_MS &&
	       cluster_silence_ms(agent->cluster, node) > LOST_MS;
}

enum err
group_timer_step(struct background_job *job)
{
	const struct agent *agent = job->arg;

	return group_sweep_run(&(struct group_sweep){
	    agent->store, agent->conf->data, slice("", 0), is_lost, job});
}
