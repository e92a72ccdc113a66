#include "config.h"

#include <stdio.h>

#include "lib/clock.h"
#include "lib/json/object.h"
#include "store/audit/record.h"
#include "store/process/switch_status.h"

#define DOCUMENT  "status"
#define BEHIND_MS 60000
#define STALE_TICKS \
	((int64_t)3 * SWITCH_HEARTBEAT_MS * (CLOCK_TICKS_PER_S / 1000))

static json_t *
pack_status(const struct switch_status *s)
{
	return json_pack("{sI sf sI sf sI so}", "lagEvents",
	    (json_int_t)s->lag_events, "lagSeconds", (double)s->lag_ms / 1000,
	    "differences", (json_int_t)s->differences, "compared", s->compared,
	    "eventsPerSecond", (json_int_t)s->rate, "reason",
	    audit_text(slice_str(s->sentence)));
}

static void
unpack_status(struct switch_status *s, const json_t *d)
{
	*s = (struct switch_status){
	    .lag_events = (uint64_t)object_int(d, "lagEvents"),
	    .lag_ms = object_int(d, "lagMs"),
	    .differences = (uint64_t)object_int(d, "differences"),
	    .compared = json_number_value(json_object_get(d, "compared")),
	    .rate = (uint64_t)object_int(d, "eventsPerSecond"),
	    .is_checking = object_flag(d, "isChecking"),
	    .is_waiting = object_flag(d, "isWaiting"),
	    .is_stopped = object_flag(d, "isStopped")};
	snprintf(
	    s->sentence, sizeof(s->sentence), "%s", object_text(d, "reason"));
}

static enum err
get_unfinished(struct txn *tx, struct switch_report *r)
{
	json_t *d = NULL;
	enum err e = ERR_OK;

	if (r->state.opened_at > 0 &&
	    !switch_phase_refuses_writes(r->state.phase))
		e = tbl_switchover_get_document(tx, SWITCH_OVER, &d);
	r->is_unfinished =
	    d != NULL && !object_flag(d, "isDone") &&
	    (uint64_t)object_int(d, "openedAt") == r->state.opened_at;
	r->unfinished_since = object_int(d, "opened");
	json_decref(d);
	return e;
}

enum err
switch_report_get(struct txn *tx, void *report)
{
	struct switch_report *r = report;
	json_t *d = NULL;
	enum err e = tbl_switchover_get(tx, &r->state);

	if (e == ERR_OK && r->state.phase != SWITCH_NONE)
		e = tbl_switchover_get_document(tx, DOCUMENT, &d);
	unpack_status(&r->status, d);
	r->written = object_int(d, "written");
	r->behind_since = object_int(d, "behindSince");
	json_decref(d);
	return e == ERR_OK ? get_unfinished(tx, r) : e;
}

static bool
is_behind(const struct switch_status *s)
{
	return s->is_waiting || s->lag_ms > BEHIND_MS;
}

enum err
switch_report_put(struct txn *tx, void *report)
{
	struct switch_report *r = report, old;
	enum err e = switch_report_get(tx, &old);
	json_t *d;

	if (e != ERR_OK || old.state.phase != r->state.phase ||
	    old.state.phase == SWITCH_NONE || old.status.is_stopped)
		return e;
	r->written = clock_now_ticks();
	/* A service that fails again and again checks in between. */
	r->behind_since = old.behind_since;
	if (!r->status.is_checking && !is_behind(&r->status))
		r->behind_since = 0;
	else if (r->behind_since == 0)
		r->behind_since = r->written;
	d = pack_status(&r->status);
	json_object_del(d, "lagSeconds");
	object_set_int(d, "lagMs", r->status.lag_ms);
	object_set_int(d, "written", r->written);
	object_set_int(d, "behindSince", r->behind_since);
	json_object_set_new(
	    d, "isChecking", json_boolean(r->status.is_checking));
	json_object_set_new(d, "isWaiting", json_boolean(r->status.is_waiting));
	json_object_set_new(d, "isStopped", json_boolean(r->status.is_stopped));
	e = tbl_switchover_put_document(tx, DOCUMENT, d);
	json_decref(d);
	return e;
}

enum err
switch_report_clear(struct txn *tx)
{
	return tbl_switchover_put_document(tx, DOCUMENT, NULL);
}

enum switch_health
switch_report_health(const struct switch_report *r)
{
	if (!switch_phase_has_service(r->state.phase))
		return SWITCH_IDLE;
	if (r->status.is_stopped)
		return SWITCH_STOPPED;
	if (r->written == 0 || clock_has_elapsed(r->written, STALE_TICKS))
		return SWITCH_STALE;
	if (r->status.is_waiting)
		return SWITCH_WAITING;
	return r->status.is_checking ? SWITCH_CHECKING : SWITCH_RUNNING;
}

bool
switch_report_is_well(const struct switch_report *r)
{
	if (r->is_unfinished)
		return false;
	if (!switch_phase_has_service(r->state.phase))
		return r->state.phase != SWITCH_TURNING_BACK;
	return switch_report_health(r) == SWITCH_RUNNING &&
	       !is_behind(&r->status) && r->status.differences == 0;
}

static const char *
advise_service(const struct switch_report *r)
{
	const bool follows = r->state.phase == SWITCH_FOLLOWING;
	const enum switch_health health = switch_report_health(r);

	if (health == SWITCH_STOPPED)
		return follows ? "Remove the cause and run `rillctl switch "
				 "follow` again, or follow with an empty store."
			       : "Remove the cause and run `rillctl switch "
				 "mirror`, or give up the way back with "
				 "`rillctl switch finish`.";
	if (health == SWITCH_STALE)
		return "Check that there is a master, and read its log.";
	if (health == SWITCH_CHECKING)
		return "It goes on by itself, and then shows its lag.";
	if (health == SWITCH_WAITING)
		return follows
			   ? "It goes on by itself. If the address or the "
			     "login has changed, run `rillctl switch follow "
			     "SOURCE` again."
			   : "It goes on by itself. If the address or the "
			     "login has changed, run `rillctl switch mirror "
			     "TARGET` again.";
	if (r->status.differences > 0)
		return follows ? "`rillctl switch over --dry-run` names the "
				 "streams that differ."
			       : "`rillctl switch back --dry-run` names the "
				 "streams that differ.";
	if (is_behind(&r->status))
		return "It is catching up. If the lag grows, check the other "
		       "server's load and the network.";
	return follows ? "To switch, stop the writers and run `rillctl switch "
			 "over`."
		       : "`rillctl switch back` returns to the other server, "
			 "and `rillctl switch finish` closes the way back.";
}

const char *
switch_report_advise(const struct switch_report *r)
{
	if (r->is_unfinished && !r->status.is_stopped)
		return "Projections and connectors may still wait. If `rillctl "
		       "switch over` is no longer running, run it again.";
	if (switch_phase_has_service(r->state.phase))
		return advise_service(r);
	if (r->state.phase == SWITCH_TURNING_BACK)
		return "If `rillctl switch back` is no longer running, run it "
		       "again.";
	return r->state.phase == SWITCH_TURNED_BACK
		   ? "Send all clients to the other server."
		   : "";
}

json_t *
switch_report_describe(const struct switch_report *r)
{
	static const char *const states[] = {[SWITCH_RUNNING] = "running",
	    [SWITCH_CHECKING] = "checking",
	    [SWITCH_WAITING] = "waiting",
	    [SWITCH_STALE] = "stale",
	    [SWITCH_STOPPED] = "stopped"};
	const enum switch_health health = switch_report_health(r);
	json_t *d = json_pack("{ss so sb sb ss}", "phase",
	    switch_phase_name(r->state.phase), "peer",
	    audit_text(slice_str(r->state.peer)), "acceptsWrites",
	    !switch_phase_refuses_writes(r->state.phase), "isWell",
	    switch_report_is_well(r), "advice", switch_report_advise(r));

	if (health == SWITCH_IDLE)
		return d;
	json_object_set_new(d, "state", json_string(states[health]));
	json_object_set_new(d, "reported", object_pack_time(r->written));
	json_object_update_new(d, pack_status(&r->status));
	return d;
}

const char *
switch_phase_name(enum switch_phase phase)
{
	static const char *const names[] = {[SWITCH_NONE] = "none",
	    [SWITCH_FOLLOWING] = "following",
	    [SWITCH_MIRRORING] = "mirroring",
	    [SWITCH_TURNING_BACK] = "turning_back",
	    [SWITCH_TURNED_BACK] = "turned_back"};

	return names[phase];
}
