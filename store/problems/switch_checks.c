/*
 * switch_checks - the problems of following or mirroring another server.
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/clock.h"
#include "store/process/switch_status.h"
#include "store/problems/checks.h"
#include "store/problems/problems.h"
#include "store/process/transaction.h"

/* A restart of either side is no problem, and a lag may still be a first copy.
 */
#define WAITING_TICKS ((int64_t)60 * CLOCK_TICKS_PER_S)
#define LAGGING_TICKS ((int64_t)600 * CLOCK_TICKS_PER_S)

static void
add_problem(struct problems *list, const struct switch_report *r,
    enum problem_kind kind, int64_t since, const char *cause)
{
	problems_add(list, &(struct problem){.kind = kind,
			       .since = since,
			       .cause = slice_str(cause),
			       .advice = switch_report_advise(r)});
}

static void
check_service(struct problems *list, const struct switch_report *r)
{
	const enum switch_health health = switch_report_health(r);
	const struct switch_status *s = &r->status;
	char lag[100];

	snprintf(lag, sizeof(lag),
	    "It is %" PRIu64 " events and %" PRId64 " seconds behind.",
	    s->lag_events, s->lag_ms / 1000);
	if (health == SWITCH_STOPPED)
		add_problem(
		    list, r, PROBLEM_SWITCH_STOPPED, r->written, s->sentence);
	else if (health == SWITCH_STALE)
		add_problem(list, r, PROBLEM_SWITCH_SILENT, r->written, "");
	else if (health != SWITCH_CHECKING && r->behind_since != 0 &&
		 clock_has_elapsed(r->behind_since,
		     s->is_waiting ? WAITING_TICKS : LAGGING_TICKS))
		add_problem(list, r, PROBLEM_SWITCH_BEHIND, r->behind_since,
		    s->is_waiting ? s->sentence : lag);
}

enum err
problems_check_switch(struct problems *list, struct store *store)
{
	struct switch_report r;
	const enum err e = transaction_read(store, switch_report_get, &r);
	char count[60];

	if (e != ERR_OK)
		return e;
	if (r.state.phase == SWITCH_TURNING_BACK &&
	    clock_has_elapsed(r.written, WAITING_TICKS))
		add_problem(list, &r, PROBLEM_SWITCH_STOPPED, r.written,
		    "Turning back has not finished, and this node refuses "
		    "writes.");
	if (r.is_unfinished && !r.status.is_stopped &&
	    clock_has_elapsed(r.unfinished_since, WAITING_TICKS))
		add_problem(list, &r, PROBLEM_SWITCH_STOPPED,
		    r.unfinished_since,
		    "This node takes writes, but the switch has not finished.");
	if (!switch_phase_has_service(r.state.phase))
		return ERR_OK;
	check_service(list, &r);
	snprintf(count, sizeof(count), "%" PRIu64 " stream%s.",
	    r.status.differences,
	    r.status.differences == 1 ? " differs" : "s differ");
	if (r.status.differences > 0)
		problems_add(
		    list, &(struct problem){.kind = PROBLEM_SWITCH_DIFFERS,
			      .cause = slice_str(count)});
	return ERR_OK;
}
