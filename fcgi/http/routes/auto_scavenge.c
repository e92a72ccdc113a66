/*
 * auto_scavenge - /auto-scavenge/...: the schedule for scavenges, on any node.
 */
#include "config.h"

#include "fcgi/http/formats/json_body_syntax.h"
#include "fcgi/http/media.h"
#include "fcgi/http/response.h"
#include "fcgi/http/routes/routes.h"
#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "lib/clock.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/json/string.h"
#include "store/maintenance/scavenge_schedule.h"
#include "store/process/transaction.h"
#include "store/process/writer/submit.h"

#define MAX_BODY  4096 /* bytes */
#define MAX_TRIES 5    /* while others change the state */

static bool
check_signed_in(struct request *r)
{
	return identity_is_signed_in(r->who) ||
	       fail_because(r, ERR_DENIED, "Send a login and a password.");
}

static bool
check_enabled(struct request *r)
{
	return r->server->conf->auto_scavenge ||
	       fail_because(
		   r, ERR_NO_ROUTE, "The setting auto_scavenge is false.");
}

static bool
read_state(struct request *r, struct scavenge_schedule *a)
{
	enum err e = submit_catch_up(r->server->store);

	if (e == ERR_OK)
		e = transaction_read(
		    r->server->store, scavenge_schedule_read, a);
	if (e != ERR_OK)
		fail_with(r, e);
	return e == ERR_OK;
}

static struct buf *
begin_json(struct request *r)
{
	r->http->content_type = "application/json; charset=utf-8";
	reply_header(&r->reply, "Cache-Control", "no-store");
	return &r->reply.body;
}

static void
confirm_change(struct request *r, enum err e)
{
	if (e != ERR_OK) {
		fail_with(r, e == ERR_WRONG_VERSION ? ERR_BUSY : e);
		return;
	}
	audit_request(r, "ScavengeScheduleChanged", NULL);
	buf_add_str(begin_json(r), "{}");
}

static void
show_enabled(struct request *r)
{
	if (check_signed_in(r))
		buf_printf(begin_json(r), "{\"enabled\":%s}",
		    r->server->conf->auto_scavenge ? "true" : "false");
}

static const char *
state_name(const struct scavenge_schedule *a)
{
	if (a->step == SCHEDULE_PAUSING)
		return "Pausing";
	if (a->step == SCHEDULE_PAUSED)
		return "Paused";
	if (a->is_in_cycle)
		return "InProgress";
	return a->has_schedule ? "Waiting" : "NotConfigured";
}

/* As .NET prints a TimeSpan: [DAYS.]HH:MM:SS[.FFFFFFF]. */
static void
print_delay(struct buf *b, int64_t ticks)
{
	const long long s = ticks / CLOCK_TICKS_PER_S, days = s / 86400;

	buf_printf(b, "\"%.0lld%s%02lld:%02lld:%02lld", days,
	    days > 0 ? "." : "", s / 3600 % 24, s / 60 % 60, s % 60);
	if (ticks % CLOCK_TICKS_PER_S != 0)
		buf_printf(b, ".%07d", (int)(ticks % CLOCK_TICKS_PER_S));
	buf_add_char(b, '"');
}

static void
show_status(struct request *r)
{
	struct scavenge_schedule a;
	struct buf *b;
	int64_t delay;

	if (!check_signed_in(r) || !check_enabled(r) || !read_state(r, &a))
		return;
	b = begin_json(r);
	buf_printf(b, "{\"state\":\"%s\",\"schedule\":", state_name(&a));
	if (a.has_schedule) {
		buf_add_char(b, '"');
		cron_print(b, &a.cron);
		buf_add_char(b, '"');
	} else {
		buf_add_str(b, "null");
	}
	buf_add_str(b, ",\"timeUntilNextCycle\":");
	if ((delay = scavenge_schedule_delay(&a, clock_now_ticks())) < 0)
		buf_add_str(b, "null");
	else
		print_delay(b, delay);
	buf_add_char(b, '}');
}

static void
configure(struct request *r)
{
	struct buf text = {0};
	struct cron schedule;
	struct json_value v;
	const char *why;

	if (!operations_check_right(r) || !check_enabled(r) ||
	    !members_check_release(r, RELEASE_0_5, "schedule scavenges") ||
	    !http_read_body(r, MAX_BODY) || !json_body_check(r))
		return;
	if (!json_parse(&v, slice(r->body.p, r->body.n), NULL) ||
	    (v = json_member(v, "schedule")).kind != JSON_KIND_STRING) {
		fail_because(r, ERR_INVALID,
		    "The body must be an object such as {\"schedule\": \"0 6 * "
		    "* 6\"}.");
		return;
	}
	json_unescape(&text, v.text);
	if (buf_failed(&text))
		fail_with(r, ERR_NO_MEMORY);
	else if (cron_parse(&schedule, buf_slice(&text), &why))
		confirm_change(
		    r, scavenge_schedule_set(r->server->store, &schedule));
	else
		fail_format(
		    r, ERR_INVALID, "Invalid CRON expression: %s.", why);
	buf_fini(&text);
}

/* The step that is to be the last one after a request. */
static enum schedule_step
choose_step(const struct scavenge_schedule *a, bool pauses)
{
	if (a->step == SCHEDULE_PAUSED)
		return pauses ? a->step : SCHEDULE_RESUMED;
	if (a->step == SCHEDULE_PAUSING || !pauses)
		return a->step;
	return a->is_in_cycle ? SCHEDULE_PAUSING : SCHEDULE_PAUSED;
}

static void
pause_or_resume(struct request *r)
{
	const bool pauses = strcmp(r->route, "/auto-scavenge/pause") == 0;
	enum schedule_step step;
	struct scavenge_schedule a;
	int tries = 0;
	enum err e;

	if (!operations_check_right(r) || !check_enabled(r))
		return;
	do {
		if (!read_state(r, &a))
			return;
		step = choose_step(&a, pauses);
		e = step == a.step
			? ERR_OK
			: scavenge_schedule_record(r->server->store, &a, step);
	} while (e == ERR_WRONG_VERSION && ++tries < MAX_TRIES);
	if (e != ERR_OK || step != SCHEDULE_PAUSING) {
		confirm_change(r, e);
	} else if (pauses) {
		audit_request(r, "ScavengeScheduleChanged", NULL);
		http_set_status(r, 202, "Accepted");
	} else {
		fail_because(r, ERR_INVALID,
		    "The scavenge is still pausing: resume when it is Paused.");
	}
}

const struct resource http_auto_scavenge_routes[] = {
    {"/auto-scavenge/configure", CALLERS_USUAL, "POST, OPTIONS",
	{POST(&media_json, NULL, configure)}},
    {"/auto-scavenge/enabled", CALLERS_USUAL, "GET, OPTIONS",
	{GET(NULL, show_enabled)}},
    {"/auto-scavenge/pause", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, pause_or_resume)}},
    {"/auto-scavenge/resume", CALLERS_USUAL, "POST, OPTIONS",
	{POST(NULL, NULL, pause_or_resume)}},
    {"/auto-scavenge/status", CALLERS_USUAL, "GET, OPTIONS",
	{ASK(NULL, show_status)}},
    {.path = NULL},
};
