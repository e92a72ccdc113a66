#include "config.h"

#include "cluster-agent/agent.h"
#include "cluster-agent/jobs/scavenge_timer.h"
#include "cluster-agent/jobs/scavenger.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "store/bdb/txn.h"
#include "store/maintenance/scavenge_schedule.h"
#include "store/process/background_job.h"

struct scavenge_timer {
	struct scavenger *scavenger;
	struct env *env;
	struct store *store;
	struct scavenger_pass pass; /* of the cycle; its number is 0 if none */
	bool owns_pass; /* else it was running already, and is not stopped */
};

static enum err
start_pass(struct scavenge_timer *t)
{
	struct scavenger_pass pass = {.is_recorded = true};
	enum err e = scavenger_ask(t->scavenger, &pass);

	if (e != ERR_OK && e != ERR_TAKEN)
		return e;
	if (pass.is_sync_only)
		return ERR_OK;
	t->pass = pass;
	t->owns_pass = e == ERR_OK;
	return ERR_OK;
}

static enum err
follow_pass(struct scavenge_timer *t, const struct scavenge_schedule *a)
{
	struct scavenger_pass now = t->pass;
	enum err e = ERR_OK;

	if (a->step == SCHEDULE_PAUSING && t->owns_pass)
		scavenger_cancel(t->scavenger, t->pass.id, &now);
	scavenger_look(t->scavenger, &now, 0);
	if (now.number == t->pass.number && !now.is_over)
		return ERR_OK;
	if (a->step == SCHEDULE_PAUSING)
		e = scavenge_schedule_record(t->store, a, SCHEDULE_PAUSED);
	else if (a->is_in_cycle && a->step != SCHEDULE_PAUSED &&
		 !now.was_interrupted)
		e = scavenge_schedule_record(t->store, a, SCHEDULE_COMPLETED);
	if (e == ERR_OK)
		t->pass.number = 0;
	return e;
}

static enum err
advance_cycle(struct scavenge_timer *t)
{
	struct scavenge_schedule a;
	enum err e;

	if (!scavenger_may_schedule(t->scavenger)) {
		t->pass.number = 0;
		return ERR_OK;
	}
	if ((e = txn_run_once(t->env, TXN_READ, scavenge_schedule_read, &a)) !=
	    ERR_OK)
		return e;
	if (t->pass.number != 0)
		return follow_pass(t, &a);
	if (a.step == SCHEDULE_PAUSING)
		return scavenge_schedule_record(t->store, &a, SCHEDULE_PAUSED);
	if (a.step == SCHEDULE_PAUSED ||
	    scavenge_schedule_delay(&a, clock_now_ticks()) != 0)
		return ERR_OK;
	if (!a.is_in_cycle)
		e = scavenge_schedule_record(t->store, &a, SCHEDULE_STARTED);
	return e == ERR_OK ? start_pass(t) : e;
}

enum err
scavenge_timer_step(struct background_job *job)
{
	struct scavenge_timer *t = background_job_state(job, sizeof(*t));
	const struct agent *agent = job->arg;

	t->scavenger = agent->scavenger;
	t->env = agent->env;
	t->store = agent->store;
	return agent->conf->auto_scavenge ? advance_cycle(t) : ERR_OK;
}
