#include "config.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "cluster-agent/agent.h"
#include "cluster-agent/cluster.h"
#include "cluster-agent/commands.h"
#include "cluster-agent/jobs/purger.h"
#include "cluster-agent/jobs/scavenge_report.h"
#include "cluster-agent/jobs/scavenger.h"
#include "cluster-agent/scavenge_commands.h"
#include "lib/clock.h"
#include "lib/logging/log.h"
#include "store/process/ipc/control.h"
#include "store/process/read_only.h"
#include "store/process/release_check.h"

#define PROGRESS_MS 250  /* from one line to the next */
#define STOP_MS     3000 /* how long a client waits for a pass to end */
#define ELECTION_MS 3000 /* how long it waits for a master */
#define RETRY_MS    50
#define MAX_WAITERS 3 /* of CONTROL_THREADS, for the clients of replicas */

/* For disk_space_allows_upkeep(). */
#define ROOM "the disk that holds \"data\" needs 64 MiB of free space"

static void
follow_pass(struct control_client *cl, struct scavenger *sc, uint64_t number)
{
	struct scavenger_pass pass = {.number = number};
	char why[CONTROL_WHY_SIZE];
	enum err e;

	scavenger_look(sc, &pass, PROGRESS_MS);
	while (!pass.is_over && control_wanted(cl)) {
		control_progress(cl, scavenge_report(&pass.did));
		pass.number = number;
		scavenger_look(sc, &pass, PROGRESS_MS);
	}
	e = pass.is_over ? pass.outcome : ERR_UNAVAILABLE;
	if (e == ERR_OK) {
		control_result(cl, scavenge_report(&pass.did));
		return;
	}
	snprintf(why, sizeof(why), "Scavenging was aborted: %s.",
	    pass.is_cancelled      ? "stopped on request"
	    : e == ERR_UNAVAILABLE ? "the agent is stopping"
	    : e == ERR_DISK_FULL   ? ROOM
				   : scavenge_report_error(&pass));
	control_refuse(cl, e, why);
}

static void
name_pass(
    struct control_client *cl, const struct scavenger_pass *pass, bool is_new)
{
	control_result(
	    cl, json_pack("{s:I, s:s, s:b}", "pass", (json_int_t)pass->number,
		    "id", pass->id, "isNew", is_new));
}

/* For what scavenger_ask() has returned. */
static void
refuse_pass(struct control_client *cl, const struct agent *c, enum err e)
{
	char why[CONTROL_WHY_SIZE];
	struct buf text = {0};

	if (e == ERR_READ_ONLY) {
		read_only_explain(&text, c->store);
		snprintf(why, sizeof(why), "%.*s", (int)text.n, text.p);
		control_refuse(cl, e, buf_failed(&text) ? err_text(e) : why);
		buf_fini(&text);
	} else if (e == ERR_NOT_MASTER) {
		control_refuse(cl, e,
		    "This node is not the master: send this to the master.");
	} else if (e == ERR_BUSY) {
		control_refuse(cl, e,
		    "An export is in progress: scavenge when it has finished.");
	} else if (e == ERR_TAKEN) {
		control_refuse(cl, e, "The store is already being scavenged.");
	} else {
		snprintf(why, sizeof(why), "Scavenging cannot start: %s.",
		    e == ERR_DISK_FULL ? ROOM : err_text(e));
		control_refuse(cl, e, why);
	}
}

void
scavenge_commands_purge(
    struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	const json_t *begin = json_object_get(request, "begin");
	struct scavenger_pass pass = {.must_purge = true,
	    .removes_aside =
		json_is_true(begin) &&
		json_is_true(json_object_get(request, "removeSetAside"))};
	json_t *report;
	char *why = NULL;
	enum err e;

	if (json_object_size(request) !=
	    1U + json_is_boolean(begin) + pass.removes_aside)
		control_refuse(cl, ERR_INVALID,
		    "This command takes \"begin\", true or false, and with "
		    "true also \"removeSetAside\": true.");
	else if (json_is_true(begin) &&
		 (why = release_refuse(c->role, RELEASE_0_5, "purge")) != NULL)
		control_refuse(cl, ERR_INVALID, why);
	else if (json_is_true(begin) &&
		 (e = scavenger_ask(c->scavenger, &pass)) != ERR_OK &&
		 e != ERR_TAKEN)
		refuse_pass(cl, c, e);
	else if ((e = purger_report(c->purger, &report)) != ERR_OK)
		control_refuse(cl, e, "The store cannot be read just now.");
	else
		control_result(cl, report);
	free(why);
}

/* The node whose client has given the command; 0: this one. */
static uint64_t
asker_of(const json_t *request)
{
	return (uint64_t)json_integer_value(json_object_get(request, "for"));
}

/* How many members it has beside "command" and a valid "for". */
static size_t
count_arguments(const json_t *request)
{
	return json_object_size(request) - 1 -
	       json_is_integer(json_object_get(request, "for"));
}

static bool
is_for_master(const struct agent *c, const json_t *request)
{
	return c->cluster != NULL && !scavenger_is_master(c->scavenger) &&
	       json_object_get(request, "for") == NULL;
}

/* A master_progress_f. */
static bool
pass_on_progress(void *client, json_t *line)
{
	control_progress(client, line);
	return control_wanted(client);
}

/* False: this node is the one to answer, perhaps after an election. */
static bool
pass_on(struct control_client *cl, const struct agent *c, const json_t *request)
{
	const int64_t deadline = clock_mono_ms() + ELECTION_MS;
	struct master_call call = {
	    .request = request, .on_progress = pass_on_progress, .arg = cl};
	enum err e;

	for (;;) {
		if (!is_for_master(c, request))
			return false;
		e = cluster_ask_master(c->cluster, &call);
		if (e != ERR_NO_MASTER || clock_mono_ms() >= deadline ||
		    !control_wanted(cl))
			break;
		clock_sleep_ms(RETRY_MS);
	}
	if (e == ERR_OK) {
		control_result(cl, call.result);
		return true;
	}
	if ((e == ERR_NO_MASTER || e == ERR_UNAVAILABLE) && control_wanted(cl))
		log_warn("scavenge", "%s", call.why);
	control_refuse(cl, e, call.why);
	return true;
}

static void
start_pass(struct control_client *cl, const struct agent *c,
    struct scavenger_pass pass, bool waits)
{
	const bool accepts_running = pass.is_recorded;
	const enum err e = scavenger_ask(c->scavenger, &pass);
	const bool is_new = e == ERR_OK || (e == ERR_TAKEN && pass.is_joined);

	if (!is_new && (e != ERR_TAKEN || !accepts_running))
		refuse_pass(cl, c, e);
	else if (waits)
		follow_pass(cl, c->scavenger, pass.number);
	else
		name_pass(cl, &pass, is_new);
}

/* False: the request is wrong, and the client is told. */
static bool
read_start(struct control_client *cl, const json_t *request,
    struct scavenger_pass *pass)
{
	const json_t *wait = json_object_get(request, "wait"),
		     *record = json_object_get(request, "record"),
		     *sync = json_object_get(request, "syncOnly");
	const json_int_t percent =
	    json_integer_value(json_object_get(request, "throttlePercent"));

	*pass = (struct scavenger_pass){.asker = asker_of(request),
	    .is_recorded = json_is_true(record),
	    .is_sync_only = json_is_true(sync),
	    .throttle_percent = (int)percent};
	if (count_arguments(request) ==
	    0U + json_is_boolean(wait) + json_is_boolean(record) +
		json_is_boolean(sync) + (percent >= 1 && percent <= 100))
		return true;
	control_refuse(cl, ERR_INVALID,
	    "This command takes \"wait\", \"record\" and \"syncOnly\", "
	    "true or false, and \"throttlePercent\", 1 to 100.");
	return false;
}

void
scavenge_commands_start(
    struct control_client *cl, const json_t *request, void *arg)
{
	struct agent *c = arg;
	const bool waits = json_is_true(json_object_get(request, "wait"));
	struct scavenger_pass pass;

	if (!read_start(cl, request, &pass) ||
	    (!pass.is_sync_only && pass_on(cl, c, request)))
		return;
	if (!waits || pass.asker == 0) {
		start_pass(cl, c, pass, waits);
		return;
	}
	if (atomic_fetch_add(&c->waiters, 1) < MAX_WAITERS)
		start_pass(cl, c, pass, true);
	else
		control_refuse(cl, ERR_TAKEN,
		    "The store is already being scavenged, and too many nodes "
		    "are waiting for the end.");
	atomic_fetch_sub(&c->waiters, 1);
}

void
scavenge_commands_stop(
    struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	const char *id = json_string_value(json_object_get(request, "id"));
	struct scavenger_pass pass;

	if (!scavenger_cancel(c->scavenger, id, &pass)) {
		if (!pass_on(cl, c, request))
			control_refuse(
			    cl, ERR_INVALID, "No such scavenge is running.");
		return;
	}
	log_info("scavenge", "pass=%llu is stopped on request",
	    (unsigned long long)pass.number);
	scavenger_look(c->scavenger, &pass, STOP_MS);
	name_pass(cl, &pass, false);
}

/* A status is polled, so its failures would fill the log. */
static void
note_master_error(json_t *status, const char *why)
{
	static struct log_burst burst = {.mutex = PTHREAD_MUTEX_INITIALIZER,
	    .topic = "scavenge",
	    .what = "failures to get the master's status",
	    .period_ms = 60000,
	    .most = 1};

	if (log_burst_admit(&burst, clock_mono_ms()))
		log_warn("scavenge", "%s", why);
	json_object_set_new(status, "masterError", json_string(why));
}

/* Of the two nodes' last passes, the one that ended later counts. */
static void
add_masters_status(json_t *status, const struct agent *c, const json_t *request)
{
	struct master_call call = {.request = request};
	const json_t *age;

	if (cluster_ask_master(c->cluster, &call) != ERR_OK) {
		note_master_error(status, call.why);
		return;
	}
	json_object_set_new(status, "master", json_string(call.master));
	json_object_set(
	    status, "running", json_object_get(call.result, "running"));
	age = json_object_get(call.result, "lastAgeMs");
	if (json_integer_value(age) <= scavenger_last_age_ms(c->scavenger))
		json_object_set(
		    status, "last", json_object_get(call.result, "last"));
	json_decref(call.result);
}

void
scavenge_commands_show(
    struct control_client *cl, const json_t *request, void *arg)
{
	const struct agent *c = arg;
	json_t *status;

	if (count_arguments(request) > 0) {
		control_refuse(cl, ERR_INVALID,
		    "This command takes no members other than \"command\" and "
		    "\"for\".");
		return;
	}
	status = scavenger_status(c->scavenger, asker_of(request));
	if (asker_of(request) != 0)
		json_object_set_new(status, "lastAgeMs",
		    json_integer(scavenger_last_age_ms(c->scavenger)));
	else if (is_for_master(c, request) &&
		 json_is_null(json_object_get(status, "running")))
		add_masters_status(status, c, request);
	control_result(cl, status);
}
