#include "config.h"

#include <stdlib.h>

#include "cluster-agent/jobs/scavenge_timer.h"
#include "cluster-agent/jobs/scavenger.h"
#include "lib/alloc.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "lib/thread_loop.h"
#include "store/bdb/txn.h"
#include "store/maintenance/scavenge_schedule.h"

#define INTERVAL_MS 1000

struct scavenge_timer {
	struct scavenger *scavenger;
	struct env *env;
	struct store *store;
	struct scavenger_pass pass; /* of the cycle; its number is 0 if none */
	bool owns_pass;   /* else it was running already, and is not stopped */
	enum err outcome; /* of the last step */
	struct loop loop;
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

static void *
run_timer(void *arg)
{
	struct scavenge_timer *t = arg;
	enum err e;

	while (loop_sleep(&t->loop, INTERVAL_MS)) {
		e = advance_cycle(t);
		if (e != t->outcome && e != ERR_OK && e != ERR_WRONG_VERSION &&
		    e != ERR_UNAVAILABLE && e != ERR_RECOVERY)
			log_warn("scavenge", "the schedule is held up: %s",
			    err_text(e));
		t->outcome = e;
	}
	return NULL;
}

struct scavenge_timer *
scavenge_timer_start(struct scavenger *sc, struct env *env, struct store *st)
{
	struct scavenge_timer *t = xcalloc(1, sizeof(*t));

	t->scavenger = sc;
	t->env = env;
	t->store = st;
	loop_start(&t->loop, run_timer, t, "scavenge");
	return t;
}

void
scavenge_timer_stop(struct scavenge_timer **tp)
{
	if (*tp == NULL)
		return;
	loop_stop(&(*tp)->loop);
	free(*tp);
	*tp = NULL;
}
