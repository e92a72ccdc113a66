#include "config.h"

#include <jansson.h>
#include <stdio.h>

#include "fcgi/server/request.h"
#include "fcgi/server/server.h"
#include "fcgi/service/audit.h"
#include "fcgi/service/members.h"
#include "fcgi/service/operations.h"
#include "lib/config/conf.h"
#include "lib/identity.h"
#include "lib/logging/log.h"
#include "store/maintenance/scavenge.h"
#include "store/process/ipc/control.h"
#include "store/process/role.h"
#include "store/process/store.h"

bool
operations_check_right(struct request *r)
{
	return identity_is_operator(r->who) ||
	       fail_because(r, ERR_DENIED,
		   "Only members of $admins and $ops can do this.");
}

bool
operations_refuse(struct request *r, const char *why)
{
	log_warn("admin", "%s", why);
	return fail_because(r, ERR_UNAVAILABLE, why);
}

static void
read_pass(struct operations_pass *pass, const json_t *result)
{
	const char *id = json_string_value(json_object_get(result, "id"));

	snprintf(pass->id, sizeof(pass->id), "%s", id == NULL ? "" : id);
	pass->is_new = json_is_true(json_object_get(result, "isNew"));
}

bool
operations_scavenge(struct request *r, struct operations_pass *pass)
{
	return operations_scavenge_with(r, (struct scavenge_options){0}, pass);
}

bool
operations_scavenge_with(
    struct request *r, struct scavenge_options o, struct operations_pass *pass)
{
	struct control_call call = {
	    .patience_ms = OPERATIONS_CLUSTER_TIMEOUT_MS};
	enum err e;

	if (!operations_check_right(r))
		return false;
	audit_request(r, "ScavengeRequested", NULL);
	e = members_ask(r, &call,
	    json_pack("{s:s, s:o*, s:o*, s:o*}", "command", "scavenge",
		"record", pass == NULL ? NULL : json_true(), "syncOnly",
		o.is_sync_only ? json_true() : NULL, "throttlePercent",
		o.throttle_percent == 0 ? NULL
					: json_integer(o.throttle_percent)));
	if (pass != NULL)
		read_pass(pass, call.result);
	json_decref(call.result);
	if (e == ERR_READ_ONLY)
		return fail_with(r, e);
	return e == ERR_OK || e == ERR_TAKEN || operations_refuse(r, call.why);
}

bool
operations_stop_scavenge(
    struct request *r, struct slice id, struct operations_pass *pass)
{
	struct control_call call = {
	    .patience_ms = OPERATIONS_CLUSTER_TIMEOUT_MS};
	bool is_current = slice_is(id, "current");
	struct guid named = {0};
	enum err e;

	if (!operations_check_right(r))
		return false;
	if (!is_current && !guid_parse(&named, id))
		return fail_with(r, ERR_NO_SCAVENGE);
	guid_print(pass->id, &named);
	e = members_ask(r, &call,
	    json_pack("{s:s, s:s*}", "command", "stop_scavenge", "id",
		is_current ? NULL : pass->id));
	read_pass(pass, call.result);
	json_decref(call.result);
	if (e == ERR_INVALID)
		return fail_with(r, ERR_NO_SCAVENGE);
	return e == ERR_OK || operations_refuse(r, call.why);
}

static const char *
result_of(const json_t *pass)
{
	const char *error = json_string_value(json_object_get(pass, "error"));

	if (!json_is_object(pass))
		return "Unknown";
	if (error == NULL)
		return "Success";
	return strcmp(error, SCAVENGE_STOPPED_TEXT) == 0 ? "Stopped"
							 : "Errored";
}

/* The command is freed. */
static enum err
ask_for_latest(const struct request *r, json_t *command, int timeout_ms,
    struct operations_latest *latest)
{
	struct control_call call = {.patience_ms = timeout_ms};
	enum err e = members_ask(r, &call, command);
	const json_t *pass = json_object_get(call.result, "running");
	const char *id, *error = json_string_value(
			    json_object_get(call.result, "masterError"));

	latest->is_running = json_is_object(pass);
	if (!latest->is_running)
		pass = json_object_get(call.result, "last");
	latest->result = latest->is_running ? "InProgress" : result_of(pass);
	id = json_string_value(json_object_get(pass, "id"));
	snprintf(latest->id, sizeof(latest->id), "%s", id == NULL ? "" : id);
	snprintf(latest->master_error, sizeof(latest->master_error), "%s",
	    error == NULL ? "" : error);
	json_decref(call.result);
	return e;
}

enum err
operations_latest_scavenge(
    const struct request *r, struct operations_latest *latest)
{
	return ask_for_latest(r, json_pack("{s:s}", "command", "scavenging"),
	    OPERATIONS_CLUSTER_TIMEOUT_MS, latest);
}

enum err
operations_own_scavenge(
    const struct request *r, int timeout_ms, struct operations_latest *latest)
{
	return ask_for_latest(r,
	    json_pack("{s:s, s:i}", "command", "scavenging", "for", 0),
	    timeout_ms, latest);
}

/* The request is freed. */
static bool
ask_agent(struct request *r, const char *action, json_t *request)
{
	struct control_call call = {
	    .patience_ms = OPERATIONS_CLUSTER_TIMEOUT_MS};
	enum err e;

	audit_request(r, action, json_copy(request));
	e = members_ask(r, &call, request);
	json_decref(call.result);
	return e == ERR_OK || e == ERR_NOT_MASTER ||
	       operations_refuse(r, call.why);
}

bool
operations_shut_down(struct request *r)
{
	return operations_check_right(r) &&
	       ask_agent(r, "ShutdownRequested",
		   json_pack("{s:s}", "command", "shutdown"));
}

bool
operations_resign(struct request *r)
{
	struct store *st = r->server->store;

	if (!operations_check_right(r))
		return false;
	if (r->server->conf->cluster == NULL || !store_is_in_service(st) ||
	    !role_is_master(store_role(st), NULL))
		return true;
	return ask_agent(r, "ClusterChangeRequested",
	    json_pack("{s:s}", "command", "step_down"));
}

bool
operations_set_priority(struct request *r, int32_t priority)
{
	if (!operations_check_right(r))
		return false;
	if (r->server->conf->cluster == NULL)
		return true;
	return ask_agent(r, "ClusterChangeRequested",
	    json_pack("{s:s, s:i}", "command", "priority", "priority",
		(int)priority));
}
